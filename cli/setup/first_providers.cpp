#include "cli/setup/first_providers.hpp"

#include "actors/coordinator/providers/provider_documents.hpp"
#include "adapters/files/files.hpp"
#include "adapters/json/member.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/providers/provider_paths.hpp"
#include "cli/trust/trust_files.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/configuration/editable.hpp"
#include "runtime/program/certificate_file.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr const char* kmip_key_file = "kmip-client.key";
constexpr const char* kmip_request_file = "custos-kmip.csr";

/// Returns the key of the signing request, which is created by the first call.
result<crypto::key> key_for_request(const std::filesystem::path& file) {
  std::error_code unreadable;
  if (!std::filesystem::exists(file, unreadable)) {
    CUSTOS_TRY(const auto key, crypto::generate_p256());
    CUSTOS_CHECK(files::replace_file(file, cluster::private_key_pem(key).reveal_secret(), 0600));
    return key;
  }
  CUSTOS_TRY(auto pem, files::read_text_file(file, files::pem_file_bytes_max));
  auto key = crypto::private_key_from_pem(as_bytes(pem));
  crypto::wipe(pem.data(), pem.size());
  return key;
}

/// Returns the certificates of --kmip-ca, or those of the servers if a person accepts them.
result<bj::array> certificates_to_trust(session& s, const key_server_arguments& a,
                                        const std::string& provider) {
  bj::array out;
  if (!a.ca.empty()) {
    CUSTOS_TRY(const auto certificates, read_certificates(a.ca));
    for (const auto& one : certificates)
      out.emplace_back(one.pem());
    return out;
  }
  const auto refusal = field_error(errc::invalid_argument, "--kmip-ca",
                                   "the key servers are not trusted yet. Repeat the command with "
                                   "this option, or on a terminal to see their certificates");
  if (!can_prompt(s))
    return refusal;
  CUSTOS_TRY(auto shown, presented(s, provider));
  for (auto& one : shown) {
    if (const auto pem = text_in(one, "certificate")) {
      out.emplace_back(*pem);
      one.get_object().erase("certificate");
    }
  }
  s.show(shown);
  if (out.size() != a.servers.size())
    return field_error(errc::unavailable, "--kmip",
                       "not every key server answers. Check the addresses and repeat the command");
  CUSTOS_CHECK(prompt(s, "Compare these fingerprints with those on your key servers.", refusal));
  return out;
}

result<void> give_credentials(session& s, const key_server_arguments& a,
                              const std::filesystem::path& folder, const std::string& provider) {
  if (!a.password_file.empty()) {
    CUSTOS_TRY(auto password, files::read_text_file(a.password_file, files::pem_file_bytes_max));
    CUSTOS_CHECK(set_provider_password(s, provider, password));
  }
  CUSTOS_TRY(const auto pem, runtime::read_certificate_file(a.certificate));
  const auto key_file = a.private_key.empty() ? (folder / kmip_key_file).string() : a.private_key;
  CUSTOS_TRY(auto key, files::read_text_file(key_file, files::pem_file_bytes_max));
  CUSTOS_CHECK(set_client_certificate(s, provider, pem, key));
  return {};
}

/// `trusted` is filled for the first provider, so that a person is asked only once.
result<void> create_kmip_provider(session& s, const key_server_arguments& a,
                                  const std::filesystem::path& folder, bj::object spec,
                                  bj::array& trusted) {
  const auto name = json::text_of(spec, "provider");
  CUSTOS_TRY(const auto providers, contract_providers(s));
  const auto path = providers + "/" + name;
  const auto earlier = s.ask("GET", path);
  if (earlier && !text_in(*earlier, "master_key_id").value_or("").empty())
    return {};
  // A provider without a primary key protects nothing, and may have the options of a failed run.
  if (earlier)
    CUSTOS_CHECK(s.ask("DELETE", path));
  else if (earlier.failure().code != errc::not_found)
    return earlier.failure();
  bj::object kmip;
  CUSTOS_TRY(kmip["servers"], server_list(a.servers));
  if (!a.username.empty())
    kmip["username"] = a.username;
  spec["master_key_id"] = "";
  spec["key_server"] = bj::object{
      {"type", "KMIP"}, {"kmip_server", kmip}, {"connection_timeout", key_server_timeout_s}};
  CUSTOS_CHECK(s.ask("POST", providers, spec));
  CUSTOS_CHECK(give_credentials(s, a, folder, path));
  if (trusted.empty()) {
    CUSTOS_TRY(trusted, certificates_to_trust(s, a, path));
  }
  CUSTOS_CHECK(s.ask("PATCH", path + "/peer-certs/trusted", bj::object{{"certificates", trusted}}));
  auto key = s.ask("POST", below(own_providers(s), "/" + name + "/primary-key"));
  if (!key)
    key.failure().message = "the key servers created no primary key: " + key.failure().message +
                            ". Correct the --kmip options and repeat the command";
  CUSTOS_CHECK(key);
  return {};
}

} // namespace

void key_server_arguments::add_to(CLI::App* command) {
  auto* const kmip =
      command
          ->add_option("--kmip", servers,
                       "KMIP key servers for the primary keys, as host:port; default: the nodes "
                       "hold them")
          ->allow_extra_args(false)
          ->delimiter(',');
  add_file(command, "--kmip-ca", ca,
           "File with the key servers' CA; default: show their certificates and ask")
      ->needs(kmip);
  auto* const given =
      add_file(command, "--kmip-certificate", certificate,
               "PEM file: client certificate for the key servers; default: write a signing request")
          ->needs(kmip);
  add_file(command, "--kmip-key", private_key,
           "PEM file: private key of that certificate, if it was made elsewhere")
      ->needs(given);
  auto* const user =
      command->add_option("--kmip-username", username, "User at the key servers")->needs(kmip);
  add_file(command, "--kmip-password-file", password_file, "File with that user's password")
      ->needs(user);
}

result<void> check_client_certificate(const key_server_arguments& a, const std::string& cluster,
                                      const std::filesystem::path& folder) {
  std::error_code unreadable;
  if (a.servers.empty() && std::filesystem::exists(folder / kmip_key_file, unreadable))
    return field_error(
        errc::invalid_argument, "--kmip",
        "an earlier run wrote a signing request. Give this option again, or delete " +
            (folder / kmip_key_file).string() + " to use native providers");
  if (a.servers.empty())
    return {};
  if (const auto servers = server_list(a.servers); !servers)
    return field_error(errc::invalid_argument, "--kmip", servers.failure().message);
  if (!a.certificate.empty()) {
    if (a.private_key.empty() && !std::filesystem::exists(folder / kmip_key_file, unreadable))
      return field_error(errc::invalid_argument, "--kmip-key",
                         "the certificate's private key is missing. Give it with this option");
    CUSTOS_CHECK(read_certificates(a.certificate));
    return {};
  }
  CUSTOS_TRY(const auto key, key_for_request(folder / kmip_key_file));
  crypto::certificate_request subject;
  subject.common_name = ("custos-" + cluster).substr(0, crypto::common_name_chars_max);
  CUSTOS_TRY(const auto request, crypto::make_csr_pem(subject, key));
  CUSTOS_CHECK(files::replace_file(kmip_request_file, as_bytes(request), 0644));
  return field_error(errc::invalid_argument, "--kmip-certificate",
                     std::string("the key servers need a client certificate. Have their CA sign ") +
                         kmip_request_file + ", and repeat the command with this option");
}

result<void> create_first_providers(session& s, const key_server_arguments& a,
                                    const std::filesystem::path& folder) {
  bj::array trusted;
  for (const std::string name : {"disk", "root"}) {
    cluster::editable<key_provider> ours;
    ours.set_verbatim(&key_provider::owners, coordinator::default_owners(false));
    if (a.servers.empty())
      ours->type = provider_type::native;
    const bj::object spec{{"provider", name}, {"custos", ours.document()}};
    CUSTOS_CHECK(a.servers.empty() ? ensure_created(s, contract_providers(s), spec)
                                   : create_kmip_provider(s, a, folder, spec, trusted));
  }
  return {};
}

result<void> forget_client_key(const std::filesystem::path& folder) {
  std::error_code failed;
  std::filesystem::remove(folder / kmip_key_file, failed);
  if (failed)
    return field_error(errc::storage_failure, folder / kmip_key_file,
                       "delete this file and repeat the command: " + failed.message());
  return {};
}

result<void> ensure_created(session& s, const result<std::string>& path, const bj::object& body) {
  const auto answer = s.ask("POST", path, body);
  if (answer || answer.failure().code == errc::already_exists)
    return {};
  return answer.failure();
}

} // namespace custos::cli

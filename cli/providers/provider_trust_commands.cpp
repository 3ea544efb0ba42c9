// custos provider client-certificate, csr, trust-server, password: the trusted connection between a
// provider and its key servers.

#include "adapters/crypto/x509.hpp"
#include "adapters/files/files.hpp"
#include "adapters/files/output_file.hpp"
#include "adapters/json/quoted.hpp"
#include "cli/commands.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/providers/provider_paths.hpp"
#include "cli/trust/trust_files.hpp"
#include "messages/configuration/config_codec.hpp"
#include "runtime/program/certificate_file.hpp"

#include <boost/json.hpp>
#include <set>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t password_file_bytes_max = 4096;

struct provider_trust_arguments {
  std::string name;
  std::string certificate, private_key, fingerprint, out, file;
  bool generate = false, promote = false, drop_next = false, force = false, replace = false;
};

/// The one member that is asked for; the whole answer if it has another form.
bj::value member_or_all(const bj::value& answer, std::string_view name) {
  const auto* const found = member_of(answer, name);
  return found == nullptr ? answer : *found;
}

/// Gives a PEM text to be shown, or writes it to --out.
result<bj::value> give_pem(session& s, const bj::value& pem, const std::string& out) {
  if (out.empty() || !pem.is_string())
    return pem;
  CUSTOS_CHECK(files::write_output(out, as_bytes(std::string_view(pem.get_string())), 0644));
  s.say("wrote " + out);
  return bj::value();
}

/// The next certificate takes the place of the other, or goes.
result<bj::value> end_rotation(session& s, const provider_trust_arguments& a) {
  const auto path = below(own_providers(s), "/" + segment(a.name) + "/client-certificate");
  return a.promote ? s.ask("POST", below(path, "/promote"), bj::object{{"force", a.force}})
                   : s.ask("DELETE", below(path, "/next"));
}

result<bj::value> request_certificate(session& s, const provider_trust_arguments& a) {
  const auto path = below(contract_providers(s), "/" + segment(a.name) + "/client-certificate/csr");
  // A new request would end the key of the pending one, which a CA may be signing.
  auto request = s.ask("GET", path);
  if (!request && request.failure().code == errc::not_found)
    request = s.ask("POST", path);
  CUSTOS_CHECK(request);
  return give_pem(s, member_or_all(*request, "csr"), a.out);
}

result<bj::value> use_client_certificate(session& s, const provider_trust_arguments& a) {
  CUSTOS_TRY(const auto base, contract_providers(s));
  const auto path = base + "/" + segment(a.name) + "/client-certificate";
  if (a.generate) {
    CUSTOS_TRY(const auto begun, s.ask("POST", path));
    if (!begun.is_null()) // a task
      return begun;
  }
  if (a.promote || a.drop_next)
    return end_rotation(s, a);
  if (a.certificate.empty()) {
    CUSTOS_TRY(const auto answer, s.ask("GET", path));
    return give_pem(s, member_or_all(answer, "certificate"), a.out);
  }
  CUSTOS_TRY(const auto pem, runtime::read_certificate_file(a.certificate));
  std::string key;
  if (!a.private_key.empty()) {
    CUSTOS_TRY(key, files::read_text_file(a.private_key, files::pem_file_bytes_max));
  }
  return set_client_certificate(s, base + "/" + segment(a.name), pem, key);
}

/// Shows what could be trusted, and changes nothing.
void show_presented(session& s, bj::array list) {
  for (auto& one : list)
    if (one.is_object())
      one.get_object().erase("certificate");
  s.show(list);
  s.say("nothing changed; trust one with --fingerprint, once you know that it is the server's");
}

/// Of what the key servers present, the certificate with that fingerprint.
result<crypto::certificate> presented_as(const bj::array& list, std::string_view sha256) {
  for (const auto& one : list)
    if (text_in(one, "sha256") == sha256)
      return crypto::certificate_from_pem(as_bytes(*text_in(one, "certificate")));
  return field_error(errc::invalid_argument, "--fingerprint",
                     "no key server presents a certificate with that SHA-256");
}

/// The certificates that the provider trusts, as PEM, and behind them those of `more` that it does
/// not trust yet.
result<bj::array> trusted_with(session& s, const std::string& path,
                               const std::vector<crypto::certificate>& more, bool replace) {
  bj::array out;
  if (!replace) {
    CUSTOS_TRY(const auto answer, s.ask("GET", path + "/peer-certs/trusted"));
    if (const auto list = member_or_all(answer, "certificates"); list.is_array())
      out = list.get_array();
  }
  std::set<std::string> known;
  for (const auto& pem : out)
    if (const auto* const text = pem.if_string(); text != nullptr)
      if (const auto one = crypto::certificate_from_pem(as_bytes(std::string_view(*text))); one)
        known.insert(crypto::hex(one->fingerprint()));
  for (const auto& one : more)
    if (known.insert(crypto::hex(one.fingerprint())).second)
      out.emplace_back(one.pem());
  if (out.size() > cluster::certificates_per_object_max)
    return field_error(errc::invalid_argument, "trust-server",
                       "a provider trusts up to " +
                           std::to_string(cluster::certificates_per_object_max) +
                           " certificates, these would be " + std::to_string(out.size()) +
                           "; --replace trusts only those that are named");
  return out;
}

result<void> trust_key_server(session& s, const provider_trust_arguments& a) {
  std::vector<crypto::certificate> named;
  if (!a.certificate.empty()) {
    CUSTOS_TRY(named, read_certificates(a.certificate));
  }
  const auto wanted = fingerprint_in(a.fingerprint);
  if (!a.fingerprint.empty() && !wanted)
    return field_error(errc::invalid_argument, "--fingerprint",
                       "expected a SHA-256: 64 hex digits, with or without colons");
  if (a.replace && named.empty() && !wanted)
    return field_error(errc::invalid_argument, "--replace",
                       "expected what is trusted from now on: --certificate or --fingerprint");
  CUSTOS_TRY(const auto base, contract_providers(s));
  const auto path = base + "/" + segment(a.name);
  if (named.empty()) {
    CUSTOS_TRY(auto list, presented(s, path));
    if (!wanted) {
      show_presented(s, std::move(list));
      return {};
    }
    CUSTOS_TRY(auto one, presented_as(list, *wanted));
    named.push_back(std::move(one));
  }
  CUSTOS_TRY(auto trusted, trusted_with(s, path, named, a.replace));
  const auto count = trusted.size();
  CUSTOS_TRY(const auto answer, s.ask("PATCH", path + "/peer-certs/trusted",
                                      bj::object{{"certificates", std::move(trusted)}}));
  s.show(answer);
  s.say("certificates trusted: " + std::to_string(count));
  return {};
}

result<bj::value> set_password_of_provider(session& s, const provider_trust_arguments& a) {
  CUSTOS_TRY(const auto base, contract_providers(s));
  CUSTOS_TRY(auto text, files::read_text_file(a.file, password_file_bytes_max));
  return set_provider_password(s, base + "/" + segment(a.name), text);
}

void add_client_certificate(command_set& commands, CLI::App* group) {
  const auto [c, a] =
      commands.command(group, "client-certificate",
                       "Show, generate or set the provider's client certificate for key servers",
                       use_client_certificate);
  c->add_option("name", a.name, "Name of the provider")->required();
  auto* const generate =
      c->add_flag("--generate", a.generate, "Generate a key and a self-signed certificate");
  auto* const given = add_file(c, "--certificate", a.certificate,
                               "PEM file: the certificate issued for the signing request")
                          ->excludes(generate);
  add_file(c, "--private-key", a.private_key,
           "PEM file: private key of the certificate, if it was made elsewhere")
      ->needs("--certificate");
  auto* const out =
      add_file(c, "--out", a.out, "PEM file for the certificate; default: standard output")
          ->excludes(given);
  auto* const promote =
      c->add_flag("--promote", a.promote,
                  "Replace the current certificate with the next one, once every node has used it")
          ->excludes(generate)
          ->excludes(given)
          ->excludes(out);
  c->add_flag("--force", a.force, "Promote it even if nodes have not used it")->needs(promote);
  c->add_flag("--drop-next", a.drop_next, "Delete the next certificate")
      ->excludes(generate)
      ->excludes(given)
      ->excludes(promote)
      ->excludes(out);
  add_yes_flag(c);
}

} // namespace

result<bj::array> presented(session& s, const std::string& path) {
  CUSTOS_TRY(auto answer, s.ask("GET", path + "/peer-certs/current"));
  if (!answer.is_array())
    return make_error(errc::malformed, "unexpected response from the coordinator: expected a list");
  auto list = std::move(answer.get_array());
  for (auto& one : list) {
    const auto pem = text_in(one, "certificate");
    const auto chain = crypto::certificates_from_pem(as_bytes(pem.value_or("")));
    if (!chain || chain->empty())
      continue;
    one.get_object()["subject"] = chain->front().subject();
    one.get_object()["sha256"] = crypto::hex(chain->front().fingerprint());
  }
  return list;
}

result<bj::value> set_provider_password(session& s, const std::string& provider,
                                        std::string& text) {
  std::string_view password(text);
  while (!password.empty() && (password.back() == '\n' || password.back() == '\r'))
    password.remove_suffix(1);
  crypto::wiped_text body;
  json::append_quoted(body, password);
  crypto::wipe(text.data(), text.size());
  return s.ask_with("PUT", provider + "/credential", std::move(body));
}

result<bj::value> set_client_certificate(session& s, const std::string& provider,
                                         const std::string& pem, std::string& private_key) {
  crypto::wiped_text body("{\"certificate\":");
  json::append_quoted(body, pem);
  if (!private_key.empty())
    json::append_quoted(body.append(",\"private_key\":"), private_key);
  crypto::wipe(private_key.data(), private_key.size());
  return s.ask_with("PATCH", provider + "/client-certificate", std::move(body.append("}")));
}

void add_provider_trust_commands(command_set& commands, CLI::App* group) {
  const auto [csr, r] = commands.command(
      group, "csr",
      "Create a signing request for the provider's client certificate with a new key, or show the "
      "pending one",
      request_certificate);
  csr->add_option("name", r.name, "Name of the provider")->required();
  add_file(csr, "--out", r.out, "PEM file; default: standard output");
  add_yes_flag(csr);

  add_client_certificate(commands, group);

  const auto [trust, t] = commands.command(
      group, "trust-server", "Show the certificates of the key servers, or trust additional ones",
      trust_key_server);
  trust->add_option("name", t.name, "Name of the provider")->required();
  auto* const file =
      add_file(trust, "--certificate", t.certificate,
               "File with certificates to trust: those of the servers or of their CA");
  trust
      ->add_option("--fingerprint", t.fingerprint,
                   "SHA-256 in hex of a certificate that a server presents now")
      ->excludes(file);
  trust->add_flag("--replace", t.replace, "Trust only the given certificates from now on");

  const auto [password, p] =
      commands.command(group, "password", "Set the password of the provider's user or device",
                       set_password_of_provider);
  password->add_option("name", p.name, "Name of the provider")->required();
  add_file(password, "--file", p.file, "File with the password; a trailing newline is ignored")
      ->required();
}

} // namespace custos::cli

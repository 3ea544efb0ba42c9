#include "cli/setup/local_coordinator.hpp"

#include "adapters/crypto/succession.hpp"
#include "adapters/files/files.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/keep_trying.hpp"
#include "cli/cluster/node_key_options.hpp"
#include "cluster/rekey/coordinator_client.hpp"
#include "cluster/secrets/node_key_environment.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/checks.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/child_process.hpp"

#include <pwd.h>
#include <sstream>
#include <unistd.h>

namespace custos::cli {

namespace {

std::uint16_t local_coordinator_port() {
  const auto* const demo = runtime::this_demo_machine();
  return demo != nullptr ? demo->coordinator_port : 8443;
}

std::string coordinator_listen() {
  const auto* const demo = runtime::this_demo_machine();
  return text::host_and_port(demo != nullptr ? demo->address : "::", local_coordinator_port());
}

cluster::node_key_access local_key_access(const std::string& passphrase_file = {}) {
  return cluster::node_key_access_of(node_key_arguments().tcti, passphrase_file);
}

/// Returns a value from the coordinator's settings file, or an empty text if it has none.
result<std::string> coordinator_setting(std::string_view name) {
  if (std::error_code unreadable; !std::filesystem::exists(coordinator_settings_file, unreadable))
    return std::string();
  CUSTOS_TRY(const auto text,
             files::read_text_file(coordinator_settings_file, files::pem_file_bytes_max));
  std::istringstream in(text);
  for (auto& item : CLI::ConfigTOML().from_config(in)) {
    std::ranges::replace(item.name, '_', '-');
    if (item.name == name && !item.inputs.empty())
      return item.inputs.front();
  }
  return std::string();
}

/// Opens the protected keys with what the coordinator's service was given, unless the caller has
/// its own credentials or passphrase.
result<cluster::key_vault> open_running_vault(const std::string& passphrase_file) {
  auto access = local_key_access(passphrase_file);
  access.is_of_service = true;
  if (access.credentials_dir.empty())
    access.credentials_dir = runtime::machine_path("/run/credentials/custos-coordinator.service");
  if (access.passphrase_file.empty()) {
    CUSTOS_TRY(const auto file, coordinator_setting("node-key-passphrase-file"));
    // Reading a pipe would take the passphrase from the coordinator's next start.
    if (std::error_code unreadable; std::filesystem::is_regular_file(file, unreadable))
      access.passphrase_file = file;
  }
  return cluster::key_vault::open(cluster::key_vault::folder_beside(coordinator_key_file), access);
}

result<void> write_protected_client_key(const crypto::secret_bytes& pem) {
  const auto folder = cluster::key_vault::folder_beside(coordinator_key_file);
  CUSTOS_TRY(auto vault, cluster::key_vault::open(folder, local_key_access()));
  if (!vault.protects())
    CUSTOS_CHECK(vault.change_source({{cluster::node_key_source::tpm, {}}, local_key_access()}));
  CUSTOS_CHECK(give_to_user(folder, "custos-coordinator"));
  CUSTOS_TRY(const auto key, crypto::private_key_from_pem(pem.reveal_secret()));
  return vault.write(coordinator_key_file, key);
}

result<http::tls_identity> local_coordinator_identity(const std::string& passphrase_file) {
  CUSTOS_TRY(const auto vault, open_running_vault(passphrase_file));
  CUSTOS_TRY(const auto pem, runtime::read_certificate_file(coordinator_certificate_file));
  return cluster::load_coordinator_client(coordinator_data_folder, pem, coordinator_key_file,
                                          vault);
}

} // namespace

std::string coordinator_url_at(const std::string& address) {
  return "https://" + text::host_and_port(address, local_coordinator_port());
}

result<void> install_client_certificate(const server_arguments& server,
                                        const std::string& certificate,
                                        const crypto::secret_bytes& key) {
  if (runtime::this_demo_machine() == nullptr && ::getpwnam("custos-coordinator") == nullptr)
    return make_error(errc::not_found,
                      "the user custos-coordinator is missing. Run `systemd-sysusers`");
  CUSTOS_CHECK(server.uses_tpm()
                   ? write_protected_client_key(key)
                   : files::replace_file(coordinator_key_file, key.reveal_secret(), 0600));
  CUSTOS_CHECK(give_to_user(coordinator_key_file, "custos-coordinator"));
  return files::replace_file(coordinator_certificate_file, as_bytes(certificate), 0644);
}

result<void> enable_coordinator(const server_arguments& server) {
  CUSTOS_CHECK(extend_unit("custos-coordinator",
                           "Environment=CUSTOS_DEFAULT_LISTEN=" + coordinator_listen() +
                               "\nEnvironment=CUSTOS_DEFAULT_ADDRESSES=" + server.own_address() +
                               "\n" + (server.uses_tpm() ? tpm_unit_settings : "")));
  return runtime::systemctl({"enable", "--now", "custos-coordinator", "--quiet"});
}

result<cluster::client_credentials> issue_on_local_node(const cluster::client_request& request,
                                                        std::string_view by) {
  CUSTOS_TRY(const auto node, cluster::node_store::open(node_data_folder, local_key_access()));
  return cluster::issue_offline(*node, request, by, node->identity().name);
}

result<void> certify_coordinator(const server_arguments& server) {
  CUSTOS_CHECK(check_installed("coordinator"));
  std::error_code unreadable;
  for (const auto& file : {coordinator_key_file, coordinator_certificate_file})
    if (std::filesystem::exists(file, unreadable))
      return field_error(errc::already_exists, file,
                         file +
                             " belongs to an earlier coordinator. Delete it if that was removed");
  CUSTOS_TRY(const auto node, cluster::node_store::open(node_data_folder, local_key_access()));
  CUSTOS_TRY(const auto issued, cluster::issue_offline(*node, {coordinator_principal, ""},
                                                       "new-server", node->identity().name));
  const auto ca = files::read_text_file(cluster_ca_file, files::pem_file_bytes_max);
  const auto is_in_file = [&ca](const crypto::certificate& one) {
    return ca->find(one.pem()) != std::string::npos;
  };
  if (!ca)
    CUSTOS_CHECK(files::create_file(cluster_ca_file, as_bytes(issued.ca_pem), 0644));
  else if (!is_in_file(node->keys()->ca_certificate) &&
           std::ranges::none_of(node->keys()->former_cas, is_in_file))
    return field_error(errc::already_exists, cluster_ca_file, "this is the CA of another cluster");
  return install_client_certificate(server, issued.certificate_pem, issued.private_key_pem);
}

result<void> join_coordinator(const server_arguments& server, const std::string& other_server) {
  const auto joined =
      runtime::run_program({"custos-coordinator", "--config", coordinator_settings_file, "--listen",
                            coordinator_listen(), "--addresses", server.own_address(), "join",
                            coordinator_url_at(other_server)});
  if (!joined || !*joined) {
    std::error_code failed;
    for (const auto& file : {coordinator_key_file, coordinator_certificate_file})
      if (std::filesystem::remove(file, failed); failed)
        return field_error(errc::storage_failure, file, "cannot be deleted: " + failed.message());
    return joined ? make_error(errc::unavailable, "it could not join the one on " + other_server)
                  : joined.failure();
  }
  CUSTOS_CHECK(give_to_user(coordinator_data_folder, "custos-coordinator"));
  return enable_coordinator(server);
}

result<global_options> as_local_coordinator(const session& s, const std::string& passphrase_file) {
  if (::geteuid() != 0 || ::access(coordinator_key_file.c_str(), R_OK) != 0)
    return make_error(errc::forbidden, std::string("this needs ") + coordinator_key_file +
                                           ". Run it as root on one of the site's servers");
  const auto& given = s.options();
  global_options out;
  out.output = given.output;
  out.timeout_s = given.timeout_s;
  const bool names_another = !given.coordinator.empty() && given.context.empty();
  out.coordinator = names_another ? given.coordinator : coordinator_url_at("127.0.0.1");
  auto& with = out.connection.emplace();
  CUSTOS_TRY(with.identity, local_coordinator_identity(passphrase_file));
  CUSTOS_TRY(const auto own,
             crypto::certificates_from_pem(as_bytes(with.identity->certificate_chain_pem)));
  for (const std::filesystem::path& file :
       {std::filesystem::path(cluster_ca_file), coordinator_data_folder / "coordinator.crt",
        std::filesystem::path(given.ca)}) {
    if (std::error_code unreadable; !std::filesystem::exists(file, unreadable))
      continue;
    CUSTOS_TRY(const auto pem, runtime::read_certificate_file(file));
    CUSTOS_TRY(const auto anchors, crypto::certificates_from_pem(as_bytes(pem)));
    with.trusted_pem += crypto::pem_of_all(crypto::follow_links(anchors, own));
  }
  // A company's certificate lacks the address 127.0.0.1, so it is accepted as itself.
  CUSTOS_TRY(const auto supplied, coordinator_setting("tls-certificate"));
  if (!supplied.empty()) {
    CUSTOS_TRY(const auto pem, runtime::read_certificate_file(supplied));
    CUSTOS_TRY(const auto chain, crypto::certificates_from_pem(as_bytes(pem)));
    with.trusted_pem += chain.front().pem();
  }
  return out;
}

result<boost::json::value> request_local_login(const session& s, const std::string& csr,
                                               const std::string& passphrase_file) {
  CUSTOS_TRY(const auto options, as_local_coordinator(s, passphrase_file));
  const auto& cluster = s.options().cluster;
  session local(options);
  const auto path =
      "/api/custos/v1/local-logins" + (cluster.empty() ? "" : "?cluster=" + segment(cluster));
  auto answer = keep_trying(
      local,
      [&] {
        return local.ask("POST", path, boost::json::object{{"csr", csr}});
      },
      [](const error& e) { return e.check == checks::key_not_reported; });
  if (answer)
    return answer;
  return field_error(
      answer.failure().code, "--local",
      answer.failure().message +
          (local.refused_by_server()
               ? ""
               : ". Start the coordinators, or name one with --coordinator and --ca") +
          ". If the other servers are lost, use `custos recover`. Without any coordinator, use "
          "`custos cluster recover`");
}

result<void> install_server_identity(const std::string& name, const std::string& certificate,
                                     const crypto::key& key) {
  CUSTOS_TRY(const auto vault,
             cluster::key_vault::open(cluster::key_vault::folder_beside(coordinator_key_file),
                                      local_key_access()));
  CUSTOS_CHECK(vault.write(coordinator_data_folder / (name + ".key"), key));
  return files::replace_file(coordinator_data_folder / (name + ".crt"), as_bytes(certificate),
                             0644);
}

} // namespace custos::cli

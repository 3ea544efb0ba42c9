#include "runtime/cli/setup/first_server.hpp"

#include "adapters/files/files.hpp"
#include "adapters/text/strings.hpp"
#include "cluster/secrets/node_key_environment.hpp"
#include "cluster/store/bootstrap.hpp"
#include "runtime/cli/cluster/credentials.hpp"
#include "runtime/cli/cluster/node_key_options.hpp"
#include "runtime/cli/setup/context.hpp"
#include "runtime/program/child_process.hpp"
#include "runtime/program/machine_name.hpp"

#include <pwd.h>
#include <unistd.h>

namespace custos::cli {

namespace {

constexpr std::uint16_t first_node_port = 443;
constexpr std::uint16_t first_coordinator_port = 8443;
constexpr const char* cluster_ca_file = "/etc/custos/ca.crt";

result<cluster::client_credentials> create_cluster(const session& s, const std::string& name,
                                                   const server_arguments& server) {
  cluster::init_options init;
  init.data_dir = node_data_folder;
  init.cluster_name = name;
  init.node_name = runtime::machine_name();
  init.now = runtime::system_clock_source()();
  runtime::sort_addresses({server.own_address(), "127.0.0.1"}, init.dns_names, init.ip_addresses);
  CUSTOS_TRY(init.node_key, prepare_node_key(server));
  auto made = cluster::init_cluster(init);
  if (!made && init.node_key.choice.source == cluster::node_key_source::tpm)
    made.failure().message += ". To keep the node key in a file instead, add --node-key file";
  if (!made)
    return made.failure();
  warn_of_key_file(s, init.node_key.choice);
  return std::move(made->administrator);
}

/// An earlier run has created the node, but ended before it stored the administrator's key.
result<cluster::client_credentials> reissue_administrator() {
  const auto access = runtime::node_key_access_of(node_key_arguments().tcti, "");
  CUSTOS_TRY(const auto node, cluster::node_store::open(node_data_folder, access));
  return cluster::issue_client_certificate(*node->keys(),
                                           {std::string(cluster::first_administrator), ""},
                                           runtime::system_clock_source()());
}

result<void> install_client_certificate(session& s, const std::string& node) {
  const passwd* const user = ::getpwnam("custos-coordinator");
  if (user == nullptr)
    return make_error(errc::not_found,
                      "the user custos-coordinator is missing. Run `systemd-sysusers`");
  const auto owner = user->pw_uid;
  const auto group = user->pw_gid;
  CUSTOS_TRY(const auto issued, issue_credentials(s, node, "coordinator", "administrator"));
  const char* const key_file = "/etc/custos/coordinator.key";
  CUSTOS_CHECK(files::replace_file(key_file, issued.private_key.reveal_secret(), 0600));
  if (::chown(key_file, owner, group) != 0)
    return field_error(errc::storage_failure, key_file, "its owner cannot be changed");
  return files::replace_file("/etc/custos/coordinator.crt", as_bytes(issued.certificate), 0644);
}

} // namespace

std::string first_coordinator_url(const std::string& address) {
  return "https://" + text::host_and_port(address, first_coordinator_port);
}

std::string first_node_url(const std::string& address) {
  return "https://" + text::host_and_port(address, first_node_port);
}

result<void> start_first_node(const session& s, const std::string& cluster_name,
                              const server_arguments& server,
                              const std::filesystem::path& context) {
  if (!has_identity(context)) {
    CUSTOS_TRY(const auto admin, cluster::is_initialized(node_data_folder)
                                     ? reissue_administrator()
                                     : create_cluster(s, cluster_name, server));
    CUSTOS_CHECK(files::replace_file(cluster_ca_file, as_bytes(admin.ca_pem), 0644));
    CUSTOS_CHECK(write_servers(context, first_coordinator_url(server.address), admin.ca_pem));
    CUSTOS_CHECK(write_identity(context, admin.certificate_pem, admin.private_key_pem));
  }
  return enable_node();
}

result<void> start_first_coordinator(const std::string& address,
                                     const std::filesystem::path& context) {
  global_options options;
  apply_context(context, options);
  session admin(options);
  CUSTOS_CHECK(install_client_certificate(admin, first_node_url(address)));
  CUSTOS_CHECK(extend_unit(
      "custos-coordinator",
      "Environment=CUSTOS_COORDINATOR_LISTEN=[::]:" + std::to_string(first_coordinator_port) +
          "\nEnvironment=CUSTOS_COORDINATOR_ADDRESSES=" + address + "\n"));
  CUSTOS_CHECK(runtime::systemctl({"enable", "--now", "custos-coordinator"}));
  CUSTOS_TRY(const auto ca, files::read_text_file(cluster_ca_file, files::pem_file_bytes_max));
  CUSTOS_TRY(const auto own, files::read_text_file(coordinator_data_folder / "coordinator.crt",
                                                   files::pem_file_bytes_max));
  return write_servers(context, first_coordinator_url(address), ca + own);
}

} // namespace custos::cli

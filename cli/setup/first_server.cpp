#include "cli/setup/first_server.hpp"

#include "adapters/files/files.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/credentials.hpp"
#include "cli/cluster/node_key_options.hpp"
#include "cli/setup/context.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cluster/store/bootstrap.hpp"
#include "runtime/program/machine_name.hpp"

namespace custos::cli {

namespace {

constexpr std::uint16_t first_node_port = 443;

result<cluster::client_credentials> create_cluster(const session& s, const std::string& name,
                                                   const server_arguments& server) {
  cluster::init_options init;
  init.data_dir = node_data_folder;
  init.cluster_name = name;
  init.stores_login = true;
  init.node_name = runtime::machine_name();
  runtime::sort_addresses({server.own_address(), "127.0.0.1"}, init.dns_names, init.ip_addresses);
  init.cluster_address = server.link_address();
  CUSTOS_TRY(init.node_key, prepare_node_key(server));
  auto made = cluster::init_cluster(init);
  if (!made && init.node_key.choice.source == cluster::node_key_source::tpm)
    made.failure().message += ". To keep the node key in a file instead, add --node-key file";
  if (!made)
    return made.failure();
  note_key_file(s, node_data_folder, init.node_key.choice);
  return std::move(made->administrator);
}

/// An earlier run has created the node, but ended before it stored the administrator's key.
result<cluster::client_credentials> reissue_administrator() {
  return issue_on_local_node({std::string(cluster::first_administrator), ""}, "init");
}

} // namespace

std::string first_node_url(const std::string& address) {
  const auto* const demo = runtime::this_demo_machine();
  return "https://" +
         text::host_and_port(address, demo != nullptr ? demo->node_port : first_node_port);
}

result<void> start_first_node(const session& s, const std::string& cluster_name,
                              const server_arguments& server,
                              const std::filesystem::path& context) {
  if (!has_identity(context)) {
    CUSTOS_TRY(const auto admin, cluster::is_initialized(node_data_folder)
                                     ? reissue_administrator()
                                     : create_cluster(s, cluster_name, server));
    CUSTOS_CHECK(files::replace_file(cluster_ca_file, as_bytes(admin.ca_pem), 0644));
    CUSTOS_CHECK(write_servers(context, coordinator_url_at(server.address), admin.ca_pem));
    CUSTOS_CHECK(write_identity(context, admin.certificate_pem, admin.private_key_pem));
  }
  return enable_node();
}

result<void> start_first_coordinator(const server_arguments& server,
                                     const std::filesystem::path& context) {
  const auto& address = server.address;
  global_options options;
  apply_context(context, options);
  session admin(options);
  // After an interruption, the coordinator may be running with the key that it already has.
  if (std::error_code unreadable;
      !std::filesystem::exists(coordinator_certificate_file, unreadable) ||
      !std::filesystem::exists(coordinator_key_file, unreadable)) {
    CUSTOS_TRY(const auto issued, issue_credentials(admin, first_node_url(address),
                                                    coordinator_principal, "administrator"));
    CUSTOS_CHECK(install_client_certificate(server, issued.certificate, issued.private_key));
  }
  CUSTOS_CHECK(enable_coordinator(server));
  CUSTOS_TRY(const auto ca, files::read_text_file(cluster_ca_file, files::pem_file_bytes_max));
  CUSTOS_TRY(const auto own, files::read_text_file(coordinator_data_folder / "coordinator.crt",
                                                   files::pem_file_bytes_max));
  return write_servers(context, coordinator_url_at(address), ca + own);
}

} // namespace custos::cli

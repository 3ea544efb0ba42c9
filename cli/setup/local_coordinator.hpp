#pragma once
// The coordinator on this machine, as `custos init` and `custos join` set it up.

#include "cli/setup/local_server.hpp"
#include "cluster/store/bootstrap.hpp"

namespace custos::cli {

inline const std::string cluster_ca_file = runtime::machine_path("/etc/custos/ca.crt");
inline const std::string coordinator_certificate_file =
    runtime::machine_path("/etc/custos/coordinator.crt");
inline const std::string coordinator_key_file =
    runtime::machine_path("/etc/custos/coordinator.key");
inline const std::string coordinator_settings_file =
    runtime::machine_path("/etc/custos/coordinator.toml");
/// Nodes and hosts know every coordinator of the site by this name.
inline constexpr const char* coordinator_principal = "coordinator";

std::string coordinator_url_at(const std::string& address);

/// Stores the certificate with which the coordinator calls nodes and hosts. If the server uses
/// its TPM, that protects this key and all others of the coordinator.
result<void> install_client_certificate(const server_arguments& server,
                                        const std::string& certificate,
                                        const crypto::secret_bytes& key);
/// Starts the coordinator now and at every boot.
result<void> enable_coordinator(const server_arguments& server);

/// Gives the coordinator a certificate from the CA of this machine's node, which must be stopped.
/// Fails if the machine has coordinator files already.
result<void> certify_coordinator(const server_arguments& server);
/// Joins the coordinator on `other_server` and starts this one. If it cannot join, the files from
/// certify_coordinator() are deleted.
result<void> join_coordinator(const server_arguments& server, const std::string& other_server);

/// Stores the coordinator's server certificate in its data directory. The key is protected like the
/// client key, which must be installed first.
result<void> install_server_identity(const std::string& name, const std::string& certificate,
                                     const crypto::key& key);

/// Returns options for a session that calls with the key of this machine's coordinator. The nodes
/// accept it as an administrator's. Fails unless the caller is root.
result<global_options> as_local_coordinator(const session& s, const std::string& passphrase_file);

/// Returns the coordinator's answer to a request for a login, which is made with the key of this
/// machine's coordinator. Fails unless the caller is root.
result<boost::json::value> request_local_login(const session& s, const std::string& csr,
                                               const std::string& passphrase_file);

/// Issues a certificate whose key stays on this server, with this server's node, which must be
/// stopped. The node puts the key on the list when it starts.
result<cluster::client_credentials> issue_on_local_node(const cluster::client_request& request,
                                                        std::string_view by);

} // namespace custos::cli

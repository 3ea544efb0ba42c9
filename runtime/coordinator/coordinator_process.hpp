#pragma once
// How the coordinator is put together: inventory, fan-outs, HTTPS API, console.

#include "actors/coordinator/servers/coordinator_group.hpp"
#include "actors/coordinator/servers/own_principal.hpp"
#include "cluster/secrets/key_vault.hpp"
#include "runtime/coordinator/webhook.hpp"
#include "runtime/program/program.hpp"
#include "runtime/replication/options.hpp"
#include "runtime/server/run_server.hpp"

#include <memory>
#include <string>
#include <vector>

namespace custos::rocksdb {
class kv_store;
}

namespace custos::runtime {

struct coordinator_options {
  common_options common{.ops_listen = "127.0.0.1:7441"};
  std::string data_dir = "/var/lib/custos-coordinator";
  std::string listen = "[::]:443";
  std::vector<std::string> trusted_proxies; ///< addresses and networks
  std::string name = "coordinator";
  std::vector<std::string> addresses; ///< for a certificate made here
  std::string tls_certificate;        ///< PEM chain; empty: made here, DATA_DIR/coordinator.crt
  std::string tls_key;
  std::string tls_min = "1.3"; ///< or "1.2"
  std::string client_ca;       ///< PEM: issuer of the callers' certificates
  std::vector<std::string> administrators{"admin"};
  std::vector<std::string> auditors;
  std::string client_certificate; ///< PEM: what nodes and hosts know this coordinator by
  std::string client_key;
  std::string tcti = cluster::node_key_access().tcti;
  std::string node_key_passphrase_file;
  std::vector<std::string> issuers; ///< files: whose tokens count (coordinator/token_issuers)
  webhook_options webhook;
  std::string member_name; ///< This is the coordinator's name in its group.
  std::string cluster_listen = "[::]:7444";
  etcd_options etcd;
  audit_copy_options audit;
  std::uint32_t session_idle_s = 30 * 60;
  std::uint32_t session_life_s = 12 * 3600;
  std::uint32_t fan_out_window = 64;
  std::uint32_t fan_out_s = 30;
  std::uint32_t fan_out_host_s = 10;
};

struct coordinator_identities {
  http::tls_identity own;
  http::tls_identity towards_members;
  http::tls_identity signing;             ///< The principal's tokens are signed with this.
  crypto::certificate server_certificate; ///< the first of `own`
  crypto::certificate client_certificate; ///< the first of `towards_members`
  std::shared_ptr<const coordinator::own_principal> principal;
  std::vector<crypto::certificate> anchors;
  /// The key of `signing` before the last rekey. Second factors may still be sealed with it.
  std::optional<crypto::key> former_signing_key;
};
inline constexpr const char* former_signing_key_name = "former-principal.key";

/// Opens the vault that protects the coordinator's keys. It may wait for the TPM or a pipe.
result<cluster::key_vault> open_key_vault(const coordinator_options& options);
/// Reads only `towards_members` and `anchors`. Errors name the option or file.
result<coordinator_identities> load_client_identity(const coordinator_options& options,
                                                    const cluster::key_vault& vault);
/// Stores NAME.key and NAME.crt in the data directory.
result<void> store_shared_identity(const coordinator_options& options,
                                   const cluster::key_vault& vault, const std::string& name,
                                   const http::tls_identity& identity);
/// Reads the certificates and keys, and creates those that are missing from the data directory.
/// Errors name the option or file.
result<coordinator_identities> load_coordinator_identities(const coordinator_options& options,
                                                           const cluster::key_vault& vault);

/// The place of an active coordinator, alone or in a group.
struct coordinator_seat {
  /// Opens the store "db" or "tasks".
  std::function<result<std::shared_ptr<rocksdb::kv_store>>(const char* name)> open_store;
  /// Returns false as soon as another coordinator could take over. It is thread-safe.
  std::function<bool()> may_act;
  coordinator::coordinator_group* group = nullptr;
  /// Has the active coordinator stopped and started again. It is thread-safe.
  std::function<void()> restart = {};
  crypto::secret_ptr note_key = {}; ///< Standbys name their callers under this key. It may be null.
};

std::unique_ptr<server_process> make_active_coordinator(const coordinator_options& options,
                                                        coordinator_identities identities,
                                                        coordinator_seat seat);

} // namespace custos::runtime

#pragma once
// How a node is put together: data directory, audit log, actors, gateway.

#include "runtime/program/program.hpp"
#include "runtime/replication/options.hpp"
#include "runtime/server/run_server.hpp"

#include <memory>
#include <string>
#include <vector>

namespace custos::runtime {

struct node_options {
  common_options common{.ops_listen = "127.0.0.1:7440"};
  std::string data_dir = "/var/lib/custos-node";
  std::string listen = "[::]:443";
  std::vector<std::string> trusted_proxies; ///< addresses and networks
  std::string node_key_passphrase_file;     ///< or a pipe; empty: the node key has no passphrase
  std::string tcti = "device:/dev/tpmrm0";  ///< of the node key, if a TPM seals it
  std::string cluster_listen = "[::]:7443";
  std::string cluster_address; ///< empty: as it was when the node was made
  std::string address;         ///< If set, this replaces the name that the node was made with.
  etcd_options etcd;
  audit_copy_options audit;
  bool audit_wait_for_copy = false;
  std::uint32_t attestations_in_flight = 256;
  std::uint32_t key_requests_in_flight = 1024;
  std::uint32_t admin_requests_in_flight = 64;
};

/// Its exit code is exit_unavailable if it ended by itself, since its disk failed or its identity
/// is in use elsewhere.
std::unique_ptr<server_process> make_node(const node_options& options);

} // namespace custos::runtime

#pragma once
// How the coordinator is put together: inventory, fan-outs, HTTPS API, console.

#include "runtime/coordinator/webhook.hpp"
#include "runtime/program/program.hpp"
#include "runtime/replication/options.hpp"
#include "runtime/server/run_server.hpp"

#include <filesystem>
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
  std::vector<std::string> issuers; ///< files: whose tokens count (coordinator/token_issuers)
  webhook_options webhook;
  audit_copy_options audit;
  std::uint32_t session_idle_s = 30 * 60;
  std::uint32_t session_life_s = 12 * 3600;
  std::uint32_t fan_out_window = 64;
  std::uint32_t fan_out_s = 30;
  std::uint32_t fan_out_host_s = 10;
};

/// One of the coordinator's stores in its data directory, made if it is not there.
/// errc::unavailable while another process has it open.
result<std::shared_ptr<rocksdb::kv_store>>
open_coordinator_store(const std::filesystem::path& data_dir, const char* name = "db");

std::unique_ptr<server_process> make_coordinator(const coordinator_options& options);

} // namespace custos::runtime

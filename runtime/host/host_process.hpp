#pragma once
// How the host's daemon is put together: store, TPM actor, agent, management API, local socket.

#include "runtime/program/program.hpp"
#include "runtime/server/run_server.hpp"

#include <memory>
#include <string>
#include <vector>

namespace custos::host {
struct tpm_options;
}

namespace custos::runtime {

struct host_options {
  common_options common{.ops_listen = "127.0.0.1:7442"};
  std::string name;
  std::string data_dir = "/var/lib/custos-host";
  std::string listen = "auto"; ///< "auto", "none", or address:port
  std::string coordinator;     ///< If this is set, it replaces the URL that the host joined.
  std::string management_ca;   ///< PEM file: who may configure this host
  std::vector<std::string> managers{"coordinator"}; ///< CNs of certificates of that CA
  std::vector<std::string> addresses; ///< of this host, for its certificate; one or more
  std::string socket = "/run/custos-host/agent.sock";
  std::vector<unsigned> allowed_uids;
  std::vector<unsigned> allowed_gids;
  std::string credential_socket; ///< for LoadCredential= of units; empty: none
  std::string credentials = "/etc/custos/credentials"; ///< folder: UNIT/NAME.ckek
  std::vector<std::string> rewrap;                     ///< ciphertext files: patterns, folders
  std::uint32_t rewrap_check_s = 300;
  std::string tcti = "device:/dev/tpmrm0";
  /// Files with the passwords of the TPM's hierarchies, or credential:NAME; empty: none.
  std::string tpm_owner_password_file;
  std::string tpm_endorsement_password_file;
  std::string event_log = "/sys/kernel/security/tpm0/binary_bios_measurements";
  /// Empty: none is sent.
  std::string ima_log = "/sys/kernel/security/ima/binary_runtime_measurements";
  std::string os_log = "/run/log/systemd/tpm2-measure.log";
  std::string ek = "auto";
  std::string ak_algorithm = "ecdsa-p256";
  std::string ak_handle = "0x81010010"; ///< or "none"
  std::vector<unsigned> pcrs{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 11, 12, 13, 14, 15};
  std::string reporting_token; ///< file; empty: none is asked for
};

/// errc::invalid_argument names the option; errors of reading the passwords' files.
result<host::tpm_options> tpm_options_of(const host_options& options);
/// Returns the file in which the initramfs notes a quarantine or a denial. It lies beside the
/// socket's folder, which does not exist yet at that time.
std::string shut_out_file_of(const host_options& options);

std::unique_ptr<server_process> make_host(const host_options& options);

} // namespace custos::runtime

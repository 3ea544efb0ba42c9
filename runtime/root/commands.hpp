#pragma once
// The commands of custos-host for volumes that the initramfs opens (docs/root-disks.md). Each gives
// an exit code, or says what went wrong. Thread rule: one thread, blocking.

#include "runtime/consumer/agent_client.hpp"

#include <string>

namespace custos::runtime {
struct host_options;
}

namespace custos::root {

struct folders {
  /// With initramfs.json, which goes into the initramfs.
  std::string settings = "/etc/custos/root";
  /// In memory, and passed on from the initramfs to the system: keys/UUID, UUID.lease,
  /// headers/UUID and headers/UUID.slot. The scripts add opened/NAME with the UUID of each mapping.
  std::string run = "/run/custos-root";
  /// Has each volume under its UUID.
  std::string volumes = "/dev/disk/by-uuid";
};

struct bind_options {
  std::string device;
  std::string provider = "root";
  std::string password_file;      ///< as read_password() takes it
  std::string recovery_recipient; ///< file with a public key; empty: the recovery key is printed
  unsigned boot_wait_s = 300;
};
result<int> bind(const runtime::agent_address& agent, const folders& in, const bind_options& o);
result<int> unbind(const folders& in, const std::string& device);

/// Brings the headers of all bound volumes up to date with what agent and nodes say.
result<int> refresh(const runtime::agent_address& agent, const folders& in);

/// Prints it, after the header has taken note. `key_file` has the recipient's private key.
result<int> show_recovery_key(const std::string& device, const std::string& key_file);

/// Runs when an initramfs is made. Records the layouts that the settings lack, and prints which of
/// / and /usr below `root_dir` are not entirely on bound volumes, one on each line.
result<int> prepare_initramfs(const folders& in, const std::string& root_dir);

/// In the initramfs: attests, and leaves the key of each bound volume in `run`/keys, and the
/// verified header to open it with in `run`/headers.
result<int> unlock(const runtime::host_options& host, const folders& in);
/// Runs in the initramfs. Returns exit_denied unless / and /usr below `root_dir` are entirely on
/// the mappings in `run`/opened. It skips the mounts that are listed in
/// `settings`/unchecked-mounts.
result<int> check_root(const folders& in, const std::string& root_dir);
/// Tells the TPM that the initramfs is over. Nothing undoes that but a reboot.
result<int> leave_initramfs(const runtime::host_options& host);

} // namespace custos::root

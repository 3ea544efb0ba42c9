#pragma once
// The commands of custos-host for volumes that the initramfs opens (docs/host-keys.md). Each gives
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
  /// In memory, and passed on from the initramfs to the system: keys/UUID, and UUID.lease.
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

/// In the initramfs: attests, and leaves the key of each bound volume in `run`/keys.
result<int> unlock(const runtime::host_options& host, const folders& in);
/// Tells the TPM that the initramfs is over. Nothing undoes that but a reboot.
result<int> leave_initramfs(const runtime::host_options& host);

} // namespace custos::root

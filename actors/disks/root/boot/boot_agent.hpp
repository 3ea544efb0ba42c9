#pragma once
// The host's agent for the seconds of an initramfs: the same actors, a store in memory, no sockets
// of its own. Thread rule: one caller; every call blocks.

#include "actors/disks/root/bound_volume.hpp"
#include "actors/host/agent/attested_clock.hpp"

#include <chrono>
#include <functional>
#include <memory>

namespace custos::root {

class boot_agent {
public:
  boot_agent() = default;
  boot_agent(const boot_agent&) = delete;
  boot_agent& operator=(const boot_agent&) = delete;
  virtual ~boot_agent() = default;

  /// Attests if that is needed, and asks for the key, once. host::is_refusal() tells whether
  /// another attempt could help.
  virtual result<key_ready> open(const host::root_token& token) = 0;
  /// Attests once, and returns the status. It asks for no key.
  virtual result<host_status> attest() = 0;

  /// Asks for a new key for the provider and context of the token. Call it after open().
  virtual result<key_ready> generate(const host::root_token& token, std::uint32_t key_bytes) = 0;
  /// Returns host_status::boot_state as of the last attestation.
  virtual result<bytes> boot_state() = 0;
  virtual result<sealed_to_boot> seal(crypto::secret_ptr key) = 0;
  virtual result<boot_secret> unseal(const sealed_to_boot& sealed) = 0;
  /// Returns the time for leases and events: the node's once the host is attested. After unseal()
  /// it includes the TPM's clock.
  [[nodiscard]] virtual host::clock_reading time() const = 0;
};

/// What the commands of an initramfs need from their program.
struct boot_environment {
  std::string tcti;
  /// Starts an agent with its files in `data_dir`, which begins to attest. The volumes, at least
  /// one, have the nodes' addresses and the attestation key.
  std::function<result<std::unique_ptr<boot_agent>>(
      const std::string& data_dir, const boot_settings&, const std::vector<bound_volume>&)>
      start_agent;
  /// Through this file, the system's agent learns that the host is shut out, and ends its kept
  /// keys.
  std::string shut_out_file;
  /// Returns the message of a refusal without the details for which the boot screen has no room.
  std::function<std::string(std::string_view)> shorten_refusal;
};

} // namespace custos::root

#pragma once
// The TPM behind a mailbox, on a thread of its own. The TPM is opened when it is needed and opened
// again after it failed, so that a TPM that went away and came back is used again.

#include "actors/host/agent/attested_clock.hpp"
#include "actors/host/tpm/ak_keeper.hpp"
#include "messages/interfaces.hpp"

#include <filesystem>
#include <memory>
#include <string>

namespace custos::host {

struct tpm_options {
  std::string tcti;
  tpm::ek_kind ek = tpm::ek_kind::automatic;
  tpm::hierarchy_passwords passwords;
  ak_options ak;
  std::filesystem::path event_log; ///< /sys/kernel/security/tpm0/binary_bios_measurements
  /// /sys/kernel/security/ima/binary_runtime_measurements or ascii_...; empty, or no such file: no
  /// IMA log is sent.
  std::filesystem::path ima_log;
  /// /run/log/systemd/tpm2-measure.log; empty, or no such file: none is sent.
  std::filesystem::path os_log;
  std::uint32_t pcrs = 0xFBFF; ///< quoted: 0-9 and 11-15; 10 too where there is an IMA log
  say_function say;            ///< from this actor's thread
  /// If set, it gets the TPM's clock with each quote and each secret that is unsealed.
  std::shared_ptr<attested_clock> clock;
};

managed_tpm_api spawn_tpm(caf::actor_system& system, tpm_options options);

} // namespace custos::host

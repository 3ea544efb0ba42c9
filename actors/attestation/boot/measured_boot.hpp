#pragma once
// Everything that is known of what a machine measured in one boot: the firmware's log, what systemd
// logged behind it, and two measurements that are made everywhere and logged by few. Judging and
// explaining, online and by hand, begin here. Pure.

#include "actors/attestation/boot/image_match.hpp"
#include "adapters/eventlog/os_log.hpp"
#include "messages/host_verdict.hpp"

#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace custos::attestation {

/// Looks into the firmware's log that it was read from.
class measured_boot {
public:
  /// An empty log is one without events: then nothing but values can be judged. `quoted`: what the
  /// TPM says; with it, measurements that nobody logged are found out. Errors: of eventlog::parse.
  /// A log of systemd that does not parse is left out, with a note.
  static result<measured_boot> read(byte_view firmware_log, byte_view os_log,
                                    std::span<const quoted_bank> quoted,
                                    const eventlog::limits& limits = {});

  [[nodiscard]] const eventlog::parsed_log& log() const {
    return joined_ ? joined_->log : firmware_;
  }
  /// The values that all of it leads to, in the banks that are quoted and logged; in every bank
  /// that is logged where nothing was quoted.
  [[nodiscard]] const eventlog::replayed& replayed() const { return replayed_; }
  /// The same before the operating system measured anything: what IMA's boot aggregate is over.
  [[nodiscard]] const eventlog::replayed& before_os() const { return before_os_; }
  /// Data that is shown and was not measured, measurements that were not logged.
  [[nodiscard]] const std::vector<audit_finding>& notes() const { return notes_; }

private:
  measured_boot() = default;
  /// Measurements that are made without being logged.
  struct unlogged {
    bool end_of_boot_services = false;
    bool os_separator = false;
  };

  void take_os_log(byte_view os_log);
  void find_unlogged(std::span<const quoted_bank> quoted);
  void take_unlogged(std::uint32_t pcr, const unlogged& also);
  void note_unmeasured_data();
  [[nodiscard]] bytes value_with(crypto::hash_alg alg, std::uint32_t pcr,
                                 const unlogged& also) const;
  [[nodiscard]] bool logs(std::uint32_t pcr, std::string_view text) const;

  eventlog::parsed_log firmware_;
  bytes header_; ///< what firmware_ looks into where there is no log
  std::optional<eventlog::joined_log> joined_;
  eventlog::replayed replayed_;
  eventlog::replayed before_os_;
  std::vector<audit_finding> notes_;
};

} // namespace custos::attestation

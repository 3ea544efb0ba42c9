#pragma once
// The firmware that an image accepts, independently of the software (docs/hosts/firmware.md). Pure.

#include "actors/attestation/boot/image_index.hpp"

#include <boost/json/object.hpp>

namespace custos::attestation {

/// A boot in the bank that an image judges.
struct banked_boot {
  const quoted_bank& quoted;
  const eventlog::parsed_log& log;
  const eventlog::replayed_bank& replayed;
  const eventlog::replayed_bank* before_os = nullptr;

  /// Returns whether the log leads to the quoted value of the PCR.
  [[nodiscard]] bool replays(std::uint32_t pcr) const;
  /// Returns whether the PCR was quoted with this value, before or after the system took over.
  [[nodiscard]] bool has_value(std::uint32_t pcr, byte_view value) const;
  [[nodiscard]] bool has_value(const accepted_pcr& wanted) const {
    return has_value(wanted.pcr, wanted.value);
  }
  /// Returns the PCR's value before the operating system took over, if nothing else followed.
  [[nodiscard]] accepted_pcr value_to_accept(std::uint32_t pcr) const;
  /// Does the same for a list of firmware, whose values leave out a virtual machine's UUID.
  [[nodiscard]] accepted_pcr value_to_list(std::uint32_t pcr) const;
  /// Returns whether the verified log shows that Secure Boot checks all signatures.
  [[nodiscard]] bool verifies_signatures() const;
};

/// Returns nullopt unless everything that the image needs was quoted and logged.
std::optional<banked_boot> in_bank_of(const base_image& image, const boot_evidence& boot);

/// Returns whether the image judges the parts of a boot independently. Those of earlier releases do
/// not.
inline bool has_parts(const base_image& image) {
  return !image.own_firmware.empty() || !image.firmware.empty() || !image.parts.empty();
}

/// Returns the PCRs that the image's lists of firmware and of parts accept. The PCRs in `approved`
/// are not compared, because the host has its own approval for them.
std::uint32_t pcrs_accepted_by_firmware(const base_image& image, const banked_boot& boot,
                                        std::uint32_t approved);

/// Returns the PCRs in which the boot differs from the entry's code.
std::uint32_t differing_pcrs(const firmware_entry& entry, const banked_boot& boot);

/// Returns the entry if the image has withdrawn the boot's firmware, and null otherwise.
const firmware_entry* withdrawn_firmware_of(const base_image& image, const banked_boot& boot);

/// Returns the boot's firmware with the settings of the PCRs in `settings`, as far as the image
/// judges them.
firmware_entry firmware_of(const base_image& image, const banked_boot& boot,
                           std::uint32_t settings = 0);

/// Returns the id, followed by the label if there is one.
std::string firmware_name(const firmware_entry& entry);

/// Returns the values as the configuration has them.
boost::json::array json_of(const std::vector<accepted_pcr>& values);
/// Returns the entry as the configuration has it.
boost::json::object json_of(const firmware_entry& entry);

} // namespace custos::attestation

#pragma once
// Makes a base image of what golden hosts booted: what they share is expected in order, what varies
// among them as the caller says. Pure.

#include "actors/attestation/boot/image_match.hpp"

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace custos::attestation {

inline constexpr std::size_t golden_boots_max = 64;

/// One boot of one golden host.
struct golden_boot {
  std::string source;  ///< file, for messages
  byte_view event_log; ///< the firmware's; may be empty
  byte_view os_log;    ///< systemd's; may be empty
  /// PCR values read when the log was; may be empty. The log must lead to those that are judged by
  /// events.
  std::vector<pcr_value> values;
};

/// What becomes of a PCR whose events differ from boot to boot.
enum class varying_pcrs : std::uint8_t {
  set = 1, ///< every event that was seen is accepted, in any order
  ignore,
  refuse,
};

/// What the image is to demand of Secure Boot.
struct secure_boot_request {
  std::optional<bool> enabled; ///< none: as the golden hosts have it
  bool authorities = false;    ///< nobody else may vouch for what runs than there
  bool strict = false;         ///< as secure_boot_demand has it
};

struct build_options {
  std::string name;
  std::string version;
  crypto::hash_alg bank = crypto::hash_alg::sha256;
  std::uint32_t pcrs = default_pcrs; ///< judged; PCRs without events and values are left out
  std::uint32_t exact = 0;           ///< judged by value alone
  std::uint32_t ignored = 0;         ///< named, not judged
  std::uint32_t as_set = 0;          ///< Any of their events may be missing, in any order.
  varying_pcrs varying = varying_pcrs::set;
  std::optional<secure_boot_request> secure_boot = {};
  bool with_rule = false;  ///< Adds a boot rule if the logs allow one.
  bool with_parts = false; ///< Lists the firmware, so that equal machines pass with their own data.
};

/// A PCR that is not the same on all golden hosts.
struct varying_pcr {
  std::uint32_t pcr = 0;
  pcr_form form = pcr_form::set;
  std::size_t shared = 0; ///< different events or values that every boot has
  std::size_t all = 0;    ///< different events or values in all
};

struct built_image {
  base_image image;
  std::vector<varying_pcr> varying;
  std::string why_no_rule = {}; ///< This is empty unless a rule was wanted and cannot be made.
};

/// Errors: invalid_argument with pcr where it applies, naming the boot's source; what match_image
/// and check_secure_boot say where the image would refuse a boot that it was made of.
result<built_image> build_image(std::span<const golden_boot> boots, const build_options& options);

} // namespace custos::attestation

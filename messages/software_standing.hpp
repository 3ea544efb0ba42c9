#pragma once
// The verdict on the software that a host has loaded, as hosts and people get it.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace custos {

/// The values of software_standing::state, and of the claim `software`.
struct software_states {
  static constexpr std::string_view packaged = "packaged";
  static constexpr std::string_view foreign = "foreign";
  static constexpr std::string_view unproven = "unproven";
  static constexpr std::string_view unknown = "unknown";
  static constexpr std::string_view off = "off";
};

struct foreign_file {
  std::string
      path; ///< Untrusted text. It is empty until the host attests after a change of the rules.
  std::string sha256; ///< It is empty if that is unknown.
  /// It is "unpackaged", "differs", "banned", "untrusted" or "violation".
  std::string why;
  std::string package = {}, version = {}; ///< The package that `why` refers to.
  std::int64_t since = 0;
};

struct software_standing {
  std::string state;
  /// Why it is unproven: "no-policy", "wrong-log" or "unchecked-boot". Why it is unknown:
  /// "rules-changed", "no-log", "not-attested" or "booting".
  std::string reason = {};
  std::vector<foreign_file> files = {};
  std::uint64_t more_files = 0; ///< The number of foreign entries that `files` leaves out.
};

} // namespace custos

#pragma once
// What is known of golden hosts, from files or of this machine: logs, and PCR values read with
// them. Errors name the file or the flag: errc::not_found, too_large, malformed, invalid_argument.

#include "actors/attestation/tools/image_build.hpp"

#include <string>
#include <vector>

namespace custos::cli {

/// Files, of each kind one a host in the same order; the optional kinds may be left out.
struct golden_files {
  std::vector<std::string> event_logs;
  std::vector<std::string> os_logs;    ///< optional
  std::vector<std::string> pcr_values; ///< optional
  std::vector<std::string> evidence;   ///< further hosts, as they sent it
};

/// What was read of one host.
struct golden_host {
  std::string source;
  bytes event_log; ///< empty: the machine's kernel has none
  bytes os_log;
  std::vector<pcr_value> values;
  std::vector<pcr_value> reported =
      {};                       ///< The values that a running host has sent without a quote.
  bool has_older_nodes = false; ///< Its cluster cannot read an image that lists firmware.

  /// Looks into this.
  [[nodiscard]] attestation::golden_boot boot() const {
    return {source, event_log, os_log, values};
  }
};

/// Without any file it is this machine, with the PCR values that its kernel shows.
result<std::vector<golden_host>> read_golden_hosts(const golden_files& files);

} // namespace custos::cli

#pragma once
// The findings of `custos-host check-boot`, and the answer that follows from them. Pure.

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <string>
#include <vector>

namespace custos::root {

/// A later value is worse than an earlier one.
enum class check_result : std::uint8_t {
  ok,
  warning, ///< It changes neither the answer nor the exit code.
  unsafe,  ///< The machine comes back, but there may be no other way in if it does not.
  unknown,
  failed,
};

struct boot_finding {
  std::string check; ///< The stable name of the check, such as "initramfs".
  check_result result = check_result::ok;
  std::string text;
  std::string advice = {};        ///< What to do. It is empty if the result is ok.
  bool stale_initramfs = false;   ///< The initramfs lacks Custos or its current settings.
  bool awaits_approval = false;   ///< The nodes hold the next boot for an approval.
  bool is_accepted = false;       ///< The nodes have accepted an announced boot.
  std::string accepted_boot = {}; ///< Its id, as in next_boot_answer.
};
using boot_findings = std::vector<boot_finding>;

/// Returns 0 for a yes, 1 for a no, and 75 if the answer is unknown or a volume is unsafe.
int exit_code_for(const boot_findings& findings);

/// Returns the answer and then the findings that are at least as bad as `least`, the worst first.
/// The lines have no control characters.
std::vector<std::string> lines_for(boot_findings findings, check_result least);

/// Returns {"comes_back", "stale_initramfs", "checks"}.
boost::json::object document_for(const boot_findings& findings);

/// Returns {"comes_back", "stale_initramfs", "problem"} for the agent, with the worst problem. If a
/// pending approval is the only one, "awaits_approval" is true. It is false if the answer relies on
/// an accepted announcement, and absent otherwise. "accepted_boot" is that boot's id.
boost::json::object summary_for(const boot_findings& findings);

} // namespace custos::root

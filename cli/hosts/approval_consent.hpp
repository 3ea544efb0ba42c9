#pragma once
// Decides whether the caller has agreed to a plan of approvals. --yes covers ordinary boots.
// Anything worse needs an option of its own, or an explicit question at a terminal.

#include "cli/hosts/approval_plan.hpp"

#include <string>
#include <vector>

namespace custos::cli {

/// What the options of `custos host approve` name.
struct approval_names {
  std::vector<std::string> boots; ///< If this has any ids, only those boots are approved.
  bool rollback = false;
  bool trust_tpm = false;
  bool unchecked_kernel = false;
};

/// Returns whether a person is going to see the plan and answer a question.
bool asks_person(const session& s);

/// Fails if --boot is given, and the step is for another boot.
result<void> check_reviewed(const approval_names& names, const approval_step& step);

/// Checks the step of a host that the caller has named. `unusual` is the reason why its boot must
/// be named, if any. Returns the sentences that a person has yet to agree to, which are empty if
/// the options cover all. Fails if another boot waits than the reviewed one, or if an option is
/// missing.
result<std::string> check_named_step(const session& s, const approval_names& names,
                                     const approval_step& step, const std::string& unusual);

/// Removes the steps after the first `named` ones that need a name of their own, warns of each, and
/// makes the command exit with 75. A step that is unusual only for the reason `allowed` stays.
void leave_out_unusual(session& s, const approval_names& names, approval_plan& plan,
                       std::size_t named, const std::string& allowed = "");

/// Removes the steps whose ids are not among `names.boots`, in the same way.
void leave_out_unreviewed(session& s, const approval_names& names, approval_plan& plan);

/// Warns that a host that waits is not approved, and makes the command exit with 75.
void report_left_out(session& s, const std::string& host, const std::string& why);

/// Returns the command that approves the step in a script.
std::string command_for_step(const approval_step& step);

} // namespace custos::cli

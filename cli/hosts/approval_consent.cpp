#include "cli/hosts/approval_consent.hpp"

#include "adapters/process/exit_codes.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/confirm.hpp"
#include "cli/hosts/approval_text.hpp"
#include "cli/hosts/rollback_approval.hpp"

#include <algorithm>

namespace custos::cli {

namespace {

error missing_option(const char* option, const std::string& why) {
  return field_error(errc::invalid_argument, option, why + " Nothing has changed");
}

std::string dry_run_for(const approval_step& step) {
  return "`custos host approve " + text::shell_operand(step.host) + " --dry-run`";
}

result<std::string> check_rollback(const session& s, const approval_names& names,
                                   const approval_step& step) {
  if (names.rollback && (step.rollback != rollback_kind::clone || names.trust_tpm))
    return std::string();
  if (asks_person(s))
    return describe_rollback(step) + " ";
  return missing_option(names.rollback ? "--trust-tpm" : "--rollback",
                        describe_rollback(step) + " Then run `" + command_for_step(step) + "`.");
}

} // namespace

bool asks_person(const session& s) {
  return !s.options().yes && can_prompt(s);
}

std::string command_for_step(const approval_step& step) {
  auto out = "custos host approve " + text::shell_operand(step.host);
  if (step.rollback != rollback_kind::none)
    out += " --rollback";
  else if (!step.id.empty())
    out += " --boot " + text::shell_word(step.id);
  if (step.tpm || step.rollback == rollback_kind::clone)
    out += " --trust-tpm";
  if (!coverage_gap_of(step).empty())
    out += " --unchecked-kernel";
  return out + " --yes";
}

result<void> check_reviewed(const approval_names& names, const approval_step& step) {
  if (names.boots.empty() || step.is_idle() || std::ranges::contains(names.boots, step.id))
    return {};
  return make_error(errc::attestation_failed,
                    step.host +
                        " waits with another boot or TPM than the one that --boot names. "
                        "Nothing has changed. Review it with " +
                        dry_run_for(step));
}

result<std::string> check_named_step(const session& s, const approval_names& names,
                                     const approval_step& step, const std::string& unusual) {
  if (step.is_idle())
    return std::string();
  CUSTOS_CHECK(check_reviewed(names, step));
  if (step.rollback != rollback_kind::none)
    return check_rollback(s, names, step);
  if (const auto gap = coverage_gap_of(step); !gap.empty() && !names.unchecked_kernel)
    return missing_option("--unchecked-kernel",
                          "the approval for " + step.host + " " + gap +
                              ", so the host would get keys with any. To accept that, add this "
                              "option.");
  if (unusual.empty() || !names.boots.empty())
    return std::string();
  const auto sentence =
      text::printable("The boot of " + step.host + " is UNUSUAL: " + unusual + ".");
  if (asks_person(s))
    return sentence + " Approve it only if you know why. ";
  return missing_option(
      "--boot", sentence + " Review it with --dry-run, and if you expected it, add --boot " +
                    text::shell_word(step.id) + ".");
}

void report_left_out(session& s, const std::string& host, const std::string& why) {
  s.warn(host + " is left out, because " + why);
  s.set_exit_code(runtime::exit_not_yet);
}

void leave_out_unusual(session& s, const approval_names& names, approval_plan& plan,
                       std::size_t named, const std::string& allowed) {
  const auto is_left_out = [&](const approval_step& step) {
    auto why = why_unusual(step);
    if (why == allowed && !(step.question && step.question->other_rejected))
      why.clear();
    if (const auto gap = coverage_gap_of(step);
        why.empty() && !gap.empty() && !names.unchecked_kernel)
      why = "the approval " + gap;
    if (why.empty())
      return false;
    const auto changed = changed_parts_of(step);
    report_left_out(s, step.host,
                    text::printable("its boot is UNUSUAL: " + why +
                                    (changed.empty() ? "" : " (" + changed + ")")) +
                        ". If you expected that, run `" + command_for_step(step) + "`");
    return true;
  };
  plan.erase(
      std::remove_if(plan.begin() + static_cast<std::ptrdiff_t>(named), plan.end(), is_left_out),
      plan.end());
}

void leave_out_unreviewed(session& s, const approval_names& names, approval_plan& plan) {
  if (names.boots.empty())
    return;
  std::erase_if(plan, [&](const approval_step& step) {
    if (step.is_idle() || std::ranges::contains(names.boots, step.id))
      return false;
    report_left_out(s, step.host,
                    "--boot does not name its boot. Review it with " + dry_run_for(step));
    return true;
  });
}

} // namespace custos::cli

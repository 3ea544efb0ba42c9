#include "cli/hosts/approval_text.hpp"

#include "adapters/text/natural_order.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"
#include "cli/earlier/undescribed_approvals.hpp"
#include "cli/hosts/rollback_approval.hpp"
#include "messages/protocol/attestation/change_facts.hpp"
#include "messages/protocol/attestation/change_words.hpp"
#include "messages/tpm_fingerprint.hpp"
#include "runtime/usage/refusal_text.hpp"

#include <map>
#include <tuple>

namespace custos::cli {
namespace {

struct change_group {
  const approval_step* first = nullptr;
  std::vector<std::string> hosts;
  std::string unusual; ///< The reason why it must be named, if it must.
  std::string alone;   ///< Otherwise, why it stands out among the others, if it does.
};

std::string labelled_line(std::string_view label, std::string_view value) {
  return value.empty()
             ? ""
             : std::string("  ").append(label).append(text::printable(value)).append("\n");
}

std::string unchanged_parts_of(const approval_step& step) {
  return step.has_facts ? attestation::unchanged_in_words(step.facts)
                        : std::string(lists_in_sentence(step.change).unchanged);
}

/// Returns what the change compares with, or an empty text for the host's last accepted boot.
std::string baseline_of(const approval_step& step) {
  if (step.is_next_boot || step.change.empty() || (step.has_facts && step.facts.compared_with != 0))
    return "";
  if (step.preview)
    return "the image " + step.preview->image + ", not the host's last boot";
  if (!step.question)
    return step.why_no_question.empty() ? ""
                                        : "perhaps the nearest image, not the host's last boot";
  if (step.question->image.empty())
    return step.question->problem.empty() ? "the nearest image, not the host's last boot" : "";
  return "the image " + step.question->image +
         (step.question->last_image.empty() ? ", since no node knows an accepted boot of this host"
                                            : ", not the host's last boot");
}

std::string gains_of(const approval_step& step) {
  if (!step.question)
    return step.why_no_question.empty() ? "" : "unknown, because " + step.why_no_question;
  if (const auto& gains = step.question->gains)
    return gains->empty() ? "" : "the keys of " + text::joined(*gains);
  return step.question->problem.empty() ? "unknown, because the nodes did not report it" : "";
}

/// Returns the lines about what an approval grants beside the boot, and how certain they are.
std::string describe_grants(const approval_step& step) {
  auto out = labelled_line("gains:     ", gains_of(step));
  if (!step.question)
    return out;
  const auto& question = *step.question;
  if (!question.unsure_nodes.empty())
    out += labelled_line("caution:   ", text::joined(question.unsure_nodes) +
                                            " may know a later accepted boot, but did not answer "
                                            "or did not record it");
  if (!question.later_image.empty())
    out += labelled_line("caution:   ", "it has a later approval for the image " +
                                            question.later_image +
                                            ", so this may move it and change more than is shown");
  if (question.is_last_boot_lost)
    out +=
        labelled_line("caution:   ", "a node was removed or has crashed since the boot that this "
                                     "compares with, so a later one may be missing");
  if (!question.unchecked_withdrawals.empty())
    out += labelled_line("caution:   ", "without a log, it passes even with the withdrawn " +
                                            text::joined(question.unchecked_withdrawals));
  if (const auto& covers = step.preview ? step.preview->covers : question.covers)
    out += labelled_line("caution:   ", "the approval " + protocol::gap_in_words(*covers));
  if (question.rejected)
    out += labelled_line("rejected:  ", attestation::rejection_in_words(*question.rejected));
  else if (question.other_rejected)
    out +=
        labelled_line("rejected:  ",
                      "another boot, " + attestation::rejection_in_words(*question.other_rejected));
  if (!question.needs_administrator.empty())
    out +=
        labelled_line("needs:     ", "an administrator, because " + question.needs_administrator);
  return out;
}

/// Returns the lines below the names of a group.
std::string describe_change(const approval_step& step) {
  std::string out;
  if (step.change.empty() && !step.preview)
    return labelled_line("refused:   ", step.why) + describe_grants(step);
  if (step.change.empty())
    out = labelled_line("boot:      ", step.preview->image.empty()
                                           ? "no image is near, so it stays refused"
                                           : "as the image " + step.preview->image);
  out += labelled_line("against:   ", baseline_of(step));
  if (const auto changed = changed_parts_of(step); !changed.empty())
    out += labelled_line("changed:   ", changed) +
           labelled_line("unchanged: ", unchanged_parts_of(step));
  return out + describe_grants(step);
}

/// Explains why a host is in a group of its own. The digests of announced and measured boots
/// differ.
std::string why_alone(const approval_step& step, const approval_plan& plan) {
  const auto reads_alike = [&step](const approval_step& other) {
    return other.is_next_boot != step.is_next_boot &&
           changed_parts_of(other) == changed_parts_of(step);
  };
  if (std::ranges::none_of(plan, reads_alike))
    return "no other host has this change";
  return step.is_next_boot
             ? "it cannot be compared with the hosts that have rebooted"
             : "it has rebooted, so it cannot be compared with the hosts that have not";
}

/// Returns what the steps with the same change have in common.
const std::string& change_key_of(const approval_step& step) {
  if (!step.change.empty())
    return step.change;
  return step.preview ? step.preview->image : step.why;
}

std::vector<change_group> groups_of(const approval_plan& plan) {
  std::map<std::pair<std::string, std::string>, change_group> by_text;
  std::map<std::string, std::size_t> hosts_by_change;
  std::size_t largest = 0;
  for (const auto& step : plan) {
    auto& group = by_text[{change_key_of(step), describe_change(step)}];
    // Hosts write their own logs, so those with one sentence may still differ in their facts.
    if (auto unusual = why_unusual(step); !unusual.empty())
      group.unusual = std::move(unusual);
    group.first = &step;
    group.hosts.push_back(text::printable(step.host));
    largest = std::max(largest, ++hosts_by_change[change_key_of(step)]);
  }
  std::vector<change_group> out;
  for (auto& [key, group] : by_text) {
    if (group.unusual.empty() && hosts_by_change[key.first] == 1 && largest > 1 &&
        !group.first->change.empty())
      group.alone = why_alone(*group.first, plan);
    out.push_back(std::move(group));
  }
  std::ranges::stable_sort(out, {}, [](const change_group& one) {
    return std::tuple(one.unusual.empty(), one.alone.empty(), one.hosts.size());
  });
  return out;
}

/// Returns the advice for a new host whose firmware no image has, or an empty text.
std::string about_new_model(const approval_step& step) {
  const bool is_new = step.preview || (step.question && step.question->last_image.empty());
  if (!is_new || step.is_next_boot || step.replaces_tpm ||
      !attestation::changes_firmware(step.facts))
    return "";
  return labelled_line("new model: ",
                       "if it is one, cancel, and give it its own image: custos host approve " +
                           text::shell_operand(step.host) + " --as-image NAME");
}

std::string describe_group(const change_group& group) {
  const auto& step = *group.first;
  auto out = text::joined(group.hosts) + (step.is_next_boot ? ", at the next boot" : "");
  if (!group.unusual.empty())
    out += " (UNUSUAL: " + text::printable(group.unusual) + ")";
  else if (!group.alone.empty())
    out += " (" + group.alone + ")";
  return out + "\n" + describe_change(step);
}

std::string describe_tpm_step(const approval_step& step, const untrusted_tpm& tpm,
                              bool is_terminal) {
  auto out =
      "The TPM of " + text::printable(step.host) + "\n" + labelled_line("key:       ", tpm.digest) +
      labelled_line("compare:   ", short_fingerprint(tpm.digest) + " with `custos-host status`") +
      labelled_line("issuer:    ", tpm.issuer) +
      labelled_line("refused:   ",
                    is_terminal ? runtime::usage::plain_refusal(step.why) : step.why);
  if (step.replaces_tpm)
    out += "  It REPLACES the former TPM and gets all its keys. A stolen disk in another machine "
           "looks the same.\n";
  else if (step.admits)
    out += "  The host is not bound to any TPM, and is admitted with this one.\n"
           "  If it had another TPM before, a stolen disk in another machine looks the same.\n";
  if (step.replaces_tpm && is_terminal)
    out += "  You cannot undo this.\n";
  return out;
}

/// Describes the plan's TPMs. On a terminal, new TPMs that differ only in their keys share a block.
std::string describe_tpms(const approval_plan& plan, bool is_terminal) {
  std::string alone;
  std::map<std::string, std::string> keys_by_heading;
  for (const auto& step : plan) {
    if (!step.tpm)
      continue;
    if (!is_terminal || plan.size() == 1 || step.replaces_tpm || step.admits) {
      alone += describe_tpm_step(step, *step.tpm, is_terminal);
      continue;
    }
    const auto heading = "New TPMs, by the fingerprints that `custos-host status` prints\n" +
                         labelled_line("issuer:    ", step.tpm->issuer) +
                         labelled_line("refused:   ", runtime::usage::plain_refusal(step.why));
    keys_by_heading[heading] +=
        labelled_line("", short_fingerprint(step.tpm->digest) + "  " + step.host);
  }
  std::string out;
  for (const auto& [heading, keys] : keys_by_heading)
    out.append(heading).append(keys);
  return out + alone;
}

} // namespace

std::string changed_parts_of(const approval_step& step) {
  return step.has_facts ? attestation::changed_in_words(step.facts)
                        : std::string(lists_in_sentence(step.change).changed);
}

std::string describe_plan(approval_plan plan, const terminal& to) {
  if (to.is_attached)
    std::ranges::sort(plan, text::natural_less, &approval_step::host);
  std::string out;
  std::erase_if(plan, [&out](const approval_step& step) {
    if (step.rollback != rollback_kind::none)
      out.append(describe_rollback(step)).append("\n");
    return step.rollback != rollback_kind::none;
  });
  for (const auto& group : groups_of(plan))
    out += describe_group(group) + (to.is_attached ? about_new_model(*group.first) : "");
  return out + describe_tpms(plan, to.is_attached);
}

std::string describe_ids(const approval_plan& plan) {
  std::string out;
  for (const auto& step : plan)
    if (!step.id.empty())
      out += labelled_line("", step.id + "  " + step.host);
  return out.empty() ? out : "Ids for --boot, which approves only these boots\n" + out;
}

boost::json::array json_of_plan(const approval_plan& plan) {
  boost::json::array out;
  for (const auto& step : plan) {
    boost::json::object one{
        {"host", step.host}, {"change", step.change}, {"next_boot", step.is_next_boot}};
    if (!step.id.empty())
      one["boot"] = step.id;
    if (step.rollback != rollback_kind::none) {
      one["rollback"] = true;
      one["clone"] = step.rollback == rollback_kind::clone;
    }
    if (step.has_facts)
      one["change_facts"] = protocol::encode(step.facts);
    if (const auto unusual = why_unusual(step); !unusual.empty())
      one["unusual"] = unusual;
    if (step.question) {
      auto question = *step.question;
      if (step.preview) { // The nodes' own verdict is about another boot, or none.
        question.boot.clear();
        question.problem.clear();
        question.unusual.clear();
        question.covers = step.preview->covers;
      }
      const auto members = protocol::encode(question);
      one.insert(members.begin(), members.end()); // This keeps the members above.
    }
    if (step.tpm)
      one["tpm"] = {{"endorsement_key", step.tpm->digest},
                    {"fingerprint", short_fingerprint(step.tpm->digest)},
                    {"issuer", step.tpm->issuer},
                    {"replaces", step.replaces_tpm}};
    out.push_back(std::move(one));
  }
  return out;
}

} // namespace custos::cli

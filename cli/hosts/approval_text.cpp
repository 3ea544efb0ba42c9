#include "cli/hosts/approval_text.hpp"

#include "adapters/text/natural_order.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "runtime/usage/refusal_text.hpp"

#include <map>

namespace custos::cli {
namespace {

struct change_group {
  const approval_step* first = nullptr;
  std::vector<std::string> hosts;
  std::string unusual; ///< The reason why it stands out, if it does.
};

attestation::change_lists lists_of(const approval_step& step) {
  return attestation::lists_in(attestation::split_change(step.change).description);
}

/// Explains why a host is in a group of its own. The digests of announced and measured boots
/// differ.
std::string why_alone(const approval_step& step, const approval_plan& plan) {
  const auto reads_alike = [&step](const approval_step& other) {
    return other.is_next_boot != step.is_next_boot &&
           lists_of(other).changed == lists_of(step).changed;
  };
  if (std::ranges::none_of(plan, reads_alike))
    return "no other host has this change";
  return step.is_next_boot
             ? "it cannot be compared with the hosts that have rebooted"
             : "it has rebooted, so it cannot be compared with the hosts that have not";
}

std::vector<change_group> groups_of(const approval_plan& plan) {
  std::map<std::string, change_group> by_change;
  std::size_t largest = 0;
  for (const auto& step : plan) {
    auto& group = by_change[!step.change.empty() ? step.change
                            : step.preview       ? step.preview->image
                                                 : step.why];
    // Hosts write their own logs, so those with one sentence may still differ in their facts.
    if (group.first == nullptr || group.first->facts.unusual.empty() || !step.facts.unusual.empty())
      group.first = &step;
    group.hosts.push_back(text::printable(step.host));
    largest = std::max(largest, group.hosts.size());
  }
  std::vector<change_group> out;
  for (auto& [change, group] : by_change) {
    group.unusual = group.first->facts.unusual;
    if (group.unusual.empty() && group.hosts.size() == 1 && largest > 1 &&
        !group.first->change.empty())
      group.unusual = why_alone(*group.first, plan);
    out.push_back(std::move(group));
  }
  std::ranges::stable_sort(out, {}, [](const change_group& one) {
    return std::pair(one.unusual.empty(), one.hosts.size());
  });
  return out;
}

std::string labelled_line(std::string_view label, std::string_view value) {
  return value.empty()
             ? ""
             : std::string("  ").append(label).append(text::printable(value)).append("\n");
}

std::string describe_group(const change_group& group) {
  const auto& step = *group.first;
  auto out = text::joined(group.hosts) + (step.is_next_boot ? ", at the next boot" : "");
  out += group.unusual.empty() ? "\n" : " (UNUSUAL: " + group.unusual + ")\n";
  if (step.change.empty() && step.preview)
    return out + labelled_line("boot:      ", step.preview->image.empty()
                                                  ? "no image is near, so it stays refused"
                                                  : "as the image " + step.preview->image);
  if (step.change.empty())
    return out + labelled_line("refused:   ", step.why);
  if (step.preview) // The nodes have not judged this boot, so the host's own approvals do not
                    // count.
    out += labelled_line("against:   ",
                         "the image " + step.preview->image + ", not the host's last boot");
  return out + labelled_line("changed:   ", lists_of(step).changed) +
         labelled_line("unchanged: ", lists_of(step).unchanged);
}

std::string describe_tpm_step(const approval_step& step, const untrusted_tpm& tpm,
                              bool is_terminal) {
  auto out = "The TPM of " + text::printable(step.host) + "\n" +
             labelled_line("key:       ", tpm.digest) + labelled_line("issuer:    ", tpm.issuer) +
             labelled_line("refused:   ",
                           is_terminal ? runtime::usage::plain_refusal(step.why) : step.why);
  if (step.replaces_tpm)
    out += "  It REPLACES the former TPM and gets all its keys. A stolen disk in another machine "
           "looks the same.\n";
  else if (step.admits)
    out += "  The host is not bound to any TPM, and is admitted with this one.\n";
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
    const auto heading = "New TPMs\n" + labelled_line("issuer:    ", step.tpm->issuer) +
                         labelled_line("refused:   ", runtime::usage::plain_refusal(step.why));
    keys_by_heading[heading] += labelled_line("", step.tpm->digest + "  " + step.host);
  }
  std::string out;
  for (const auto& [heading, keys] : keys_by_heading)
    out.append(heading).append(keys);
  return out + alone;
}

} // namespace

std::string describe_plan(approval_plan plan, const terminal& to) {
  if (to.is_attached)
    std::ranges::sort(plan, text::natural_less, &approval_step::host);
  std::string out;
  for (const auto& group : groups_of(plan))
    out += describe_group(group);
  return out + describe_tpms(plan, to.is_attached);
}

boost::json::array json_of_plan(const approval_plan& plan) {
  boost::json::array out;
  for (const auto& step : plan) {
    boost::json::object one{
        {"host", step.host}, {"change", step.change}, {"next_boot", step.is_next_boot}};
    if (step.tpm)
      one["tpm"] = {{"endorsement_key", step.tpm->digest},
                    {"issuer", step.tpm->issuer},
                    {"replaces", step.replaces_tpm}};
    out.push_back(std::move(one));
  }
  return out;
}

} // namespace custos::cli

#include "actors/attestation/explain/refused_change.hpp"

#include "actors/attestation/boot/approved_parts.hpp"
#include "actors/attestation/boot/withdrawn_parts.hpp"
#include "actors/attestation/explain/boot_change.hpp"
#include "actors/attestation/explain/boot_facts.hpp"
#include "actors/attestation/explain/change_digest.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "messages/boot_ids.hpp"
#include "messages/boot_rule.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/boot_difference.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/attestation/change_words.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <bit>

namespace custos::attestation {
namespace {

/// Returns the approvals that the host's last accepted boot used, or else its newest one.
std::vector<accepted_boot> last_used(const base_image& image,
                                     std::span<const accepted_boot> approvals,
                                     const last_accepted& last) {
  std::vector<accepted_boot> out;
  for (const auto& one : approvals) {
    if (one.image != image.name || (last.ids && !names_boot(*last.ids, one.id)))
      continue;
    if (!last.ids)
      out.clear();
    out.insert(last.ids && last.ids->starts_with(one.id) ? out.begin() : out.end(), one);
  }
  return out;
}

void replace_firmware(std::vector<boot_event>& events, const std::string& name) {
  std::erase_if(events, [](const boot_event& e) { return e.pcr == 0; });
  if (!name.empty())
    events.push_back({0, eventlog::event_type::s_crtm_version, to_bytes(as_bytes(name)), name});
}

/// The image's hints are cut short, but its rule has the whole command line.
void complete_command_line(std::vector<boot_event>& events, const boot_rule& rule) {
  for (auto& e : events)
    for (const auto& entry : rule.entries)
      if (const auto whole = "kernel_cmdline: " + entry.name + " " + entry.arguments;
          e.text.ends_with("...") && whole.starts_with(e.text.substr(0, e.text.size() - 3)))
        e.text = whole;
}

/// Returns how the boot differs from the image in these PCRs.
described_change describe_new_parts(const base_image& image, const banked_boot& boot,
                                    std::uint32_t pcrs) {
  auto before = events_of(image);
  auto after = events_of(boot.log, boot.quoted.alg);
  if (image.rule)
    complete_command_line(before, *image.rule);

  // Most firmware measures no version, so only the ids distinguish one update from the next.
  const auto firmware = firmware_of(image, boot);
  const auto* const former = image.own_firmware.empty() ? nullptr : &image.own_firmware.front();
  if (former != nullptr && former->id != firmware.id &&
      (has(pcrs, 0) || (pcrs & firmware_code_pcrs) == 0)) {
    replace_firmware(before, has(pcrs, 0) ? firmware_name(*former) : "");
    replace_firmware(after, firmware_name(firmware));
  } else if (!boot.replays(0)) {
    replace_firmware(before, "");
  }

  std::uint32_t unlogged = 0;
  for (const auto pcr : pcrs_in(pcrs)) {
    if (boot.replays(pcr))
      continue;
    unlogged |= pcrs_by_events(image) & 1U << pcr;
    std::erase_if(before, [pcr](const boot_event& e) { return e.pcr == pcr && pcr != 0; });
  }
  return describe_change(before, after, pcrs, unlogged);
}

/// Returns what an approval grants although it may be as in the last accepted boot. That is its
/// whole change if that boot would no longer be accepted.
boot_change granted_again(const needed_approval& needed, const base_image& image,
                          const banked_boot& banked, std::uint32_t fresh, const last_accepted& last,
                          bool is_still_accepted) {
  if (!is_still_accepted)
    return needed.facts;
  const auto equal = compare_pcrs(*last.boot.boot, *needed.measured).equal;
  const auto unknown = ~(needed.measured->logged | needed.measured->unlogged);
  const auto pcrs = (fresh & ~loader_pcrs & (unknown | (last.image == image.name ? equal : 0))) |
                    (pcrs_of(needed.boot) & needed.measured->unlogged & pcrs_by_events(image));
  return pcrs == 0 ? boot_change() : describe_new_parts(image, banked, pcrs).facts;
}

/// Makes the facts of `needed`, which compare with its image, compare with the last accepted boot.
void compare_with_last(needed_approval& needed, const image_index& images,
                       const boot_evidence& boot, std::span<const accepted_boot> approvals,
                       const last_accepted& last, std::uint32_t fresh) {
  const auto image = images.enforced(needed.boot.image);
  needed.image_name = image_name(*image);
  needed.measured = facts_of_boot(boot, image.get());
  if (!last.ids || !needed.measured)
    return;
  const auto& past = last.boot;
  const auto past_image = images.enforced(last.image);
  auto also = needed.facts;
  if (past.boot && !difference(*past.boot, *needed.measured).parts.empty()) {
    also = granted_again(needed, *image, *in_bank_of(*image, boot), fresh, last,
                         past_image && are_all_among(*last.ids, approvals));
    needed.granted_again = also;
  }
  needed.facts = change_since(past, {*needed.measured, needed.image_name, also});
  const std::string digest(split_change(needed.boot.change).digest);
  needed.boot.change = join_change({sentence_of(needed.facts), digest});
}

} // namespace

std::optional<past_boot> last_accepted_boot(const host_record& record) {
  const auto* const verdict = last_acceptance(record);
  if (verdict == nullptr)
    return std::nullopt;
  return past_boot{record.boot_accepted_since, verdict->at,   verdict->image_name,
                   verdict->image_version,     verdict->boot, verdict->tpm};
}

std::optional<past_boot> last_accepted_boot(const host_record& record,
                                            const config_snapshot& config) {
  auto out = last_accepted_boot(record);
  if (out && !has_tpm(config, record.host, out->tpm))
    return std::nullopt;
  if (out && out->image.empty())
    if (const auto version = config.base_images.find(last_acceptance(record)->image);
        version != config.base_images.end())
      out->image = image_name(version->second);
  return out;
}

last_accepted last_accepted_in(const std::optional<host_record>& record,
                               const config_snapshot& config) {
  const auto boot = record ? last_accepted_boot(*record, config) : std::nullopt;
  if (!boot)
    return {};
  const auto* const verdict = last_acceptance(*record);
  return {verdict->accepted_boot, verdict->firmware, verdict->image, *boot};
}

std::optional<needed_approval> nearest_to_accept(const image_index& images,
                                                 const boot_evidence& boot,
                                                 std::span<const accepted_boot> approvals,
                                                 const last_accepted& last) {
  std::pair<int, bool> least_distance;
  std::optional<needed_approval> out;
  std::uint32_t fresh_pcrs = 0;
  for (const auto& image : images.worth_explaining(boot)) {
    const auto banked = image->audit_only ? std::nullopt : in_bank_of(*image, boot);
    if (!banked)
      continue;
    // Other models share a revocation list, so a withdrawn part counts only for the nearest image.
    if (withdrawn_firmware_of(*image, *banked) != nullptr ||
        (withdrawn_part_of(*image, *banked) != nullptr && images.find(boot).image == image))
      return std::nullopt;
    auto values = to_accept(*image, boot);
    if (!values || values->pcrs.empty())
      continue;
    needed_approval found{*std::move(values), {}};
    found.approved = has_parts(*image) ? approved_pcrs(found.boot, approvals, boot, images) : 0;
    const std::pair distance(std::popcount(pcrs_of(found.boot) & ~found.approved),
                             image_name(*image) != last.boot.image);
    if (out && distance >= least_distance)
      continue;
    least_distance = distance;

    const auto used = last_used(*image, approvals, last);
    const auto unchanged = approved_pcrs(found.boot, used, boot, images);
    auto [words, facts] = describe_new_parts(*image, *banked, pcrs_of(found.boot));
    // The digest covers all that is new, so hosts with different pasts can have the same one.
    auto fresh = found.boot;
    if (has_parts(*image) && unchanged != pcrs_of(fresh))
      std::erase_if(fresh.pcrs,
                    [unchanged](const accepted_pcr& one) { return has(unchanged, one.pcr); });
    found.whole_digest = change_digest(*image, found.boot, boot, banked->quoted);
    found.boot.change = join_change({words, change_digest(*image, fresh, boot, banked->quoted)});
    found.facts = std::move(facts);
    fresh_pcrs = pcrs_of(found.boot) & ~unchanged;
    out = std::move(found);
  }
  if (out)
    compare_with_last(*out, images, boot, approvals, last, fresh_pcrs);
  return out;
}

} // namespace custos::attestation

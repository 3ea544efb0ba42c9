#include "actors/gateway/routes/boot_summaries.hpp"

#include "actors/attestation/explain/boot_parts.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "messages/boot_rule.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/command_line_change.hpp"

#include <algorithm>

namespace custos::gateway {

namespace {

constexpr std::size_t known_lines_max = 32;

/// Returns the arguments in the description of an image's event, or nullopt for another event. Of
/// a description that was cut, it returns the whole words, so that the rest counts as added.
std::optional<std::string_view> arguments_in_hint(std::string_view hint) {
  const bool may_be_cut = hint.size() >= eventlog::hint_chars_max || hint.ends_with("...");
  const auto call =
      attestation::kernel_call_in(may_be_cut ? hint.substr(0, hint.rfind(' ')) : hint);
  // The description of a file is a path too, but without GRUB's prefix.
  if (call.path.empty() || call.path.data() == hint.data())
    return std::nullopt;
  return call.arguments;
}

bool is_main_fact(const boot_fact& fact) {
  return std::ranges::any_of(attestation::fact_kinds, [&fact](const attestation::fact_kind& one) {
    return one.is_main && one.kind == fact.kind;
  });
}

} // namespace

const host_verdict* verdict_on_running_boot(const config_snapshot& config,
                                            const host_record& record) {
  const auto* const verdict =
      record.last.boot || record.failed_since != 0 ? &record.last : record.earlier_acceptance.get();
  if (verdict == nullptr || !verdict->boot)
    return nullptr;
  const bool awaits_binding = !verdict->accepted && !config.hosts.contains(record.host);
  return awaits_binding || has_tpm(config, record.host, verdict->tpm) ? verdict : nullptr;
}

bool image_arguments::known_line::covers(std::string_view line) const {
  if (line.size() != text.size())
    return false;
  const std::string_view known = text;
  const auto is_like = [](char a, char b) {
    return b == '-' ? a == '-' : (a >= '0' && a <= '9') || (a >= 'a' && a <= 'f') || a == b;
  };
  std::size_t at = 0;
  for (const auto& [offset, size] : uuids) {
    if (line.substr(at, offset - at) != known.substr(at, offset - at) ||
        !std::ranges::equal(line.substr(offset, size), known.substr(offset, size), is_like))
      return false;
    at = offset + size;
  }
  return line.substr(at) == known.substr(at);
}

image_arguments::image_arguments(const base_image& image) {
  if (image.rule)
    for (const auto& entry : image.rule->entries)
      accepted_.push_back(entry.arguments);
  for (const auto& policy : image.pcrs)
    for (const auto& event : policy.events)
      if (const auto line = arguments_in_hint(event.hint))
        accepted_.emplace_back(*line);
  std::ranges::sort(accepted_);
  accepted_.erase(std::unique(accepted_.begin(), accepted_.end()), accepted_.end());
  if (accepted_.empty()) // All arguments of a host are then shown.
    accepted_.emplace_back();
}

void image_arguments::remember(const std::string& line, std::shared_ptr<const changed_part> found) {
  if (known_.size() == known_lines_max)
    return;
  auto& added = known_.emplace_back(known_line{line, {}, std::move(found)});
  for (const auto uuid : attestation::uuids_in(line))
    added.uuids.emplace_back(static_cast<std::size_t>(uuid.data() - line.data()), uuid.size());
}

std::shared_ptr<const changed_part> image_arguments::difference(const std::string& line) {
  for (const auto& known : known_)
    if (known.covers(line))
      return known.difference;
  std::vector<changed_part> all;
  all.reserve(accepted_.size());
  for (const auto& accepted : accepted_)
    all.push_back(attestation::command_line_change(accepted, line));
  auto& nearest = *std::ranges::min_element(all, {}, [](const changed_part& one) {
    return std::pair(one.unusual, one.before.size() + one.after.size());
  });
  nearest.kept.clear(); // Every host has its own UUIDs.
  auto out = nearest.unusual ? std::make_shared<const changed_part>(std::move(nearest)) : nullptr;
  remember(line, out);
  return out;
}

boot_summaries::boot_summaries(config_ptr config, const attestation::boot_filter& filter,
                               bool has_main_facts)
    : config_(std::move(config)), has_main_facts_(has_main_facts) {
  if (!filter.empty())
    matcher_.emplace(filter);
}

fact_ptr boot_summaries::without_items(const fact_ptr& fact) {
  auto& out = short_facts_[fact];
  if (!out)
    out = std::make_shared<const boot_fact>(
        boot_fact{fact->kind, fact->digest, fact->label, fact->proven});
  return out;
}

std::shared_ptr<const changed_part> boot_summaries::own_arguments(const host_verdict& verdict) {
  const auto* const line = command_line_.find(*verdict.boot);
  if (line == nullptr || ((*line)->label.empty() && !(*line)->proven))
    return nullptr;
  auto known = images_.find(verdict.image);
  if (known == images_.end()) {
    const auto image = config_->base_images.find(verdict.image);
    if (image == config_->base_images.end())
      return nullptr;
    known = images_.try_emplace(verdict.image, image->second).first;
  }
  return known->second.difference((*line)->label);
}

std::shared_ptr<const protocol::image_coverage>
boot_summaries::gap_of(const host_verdict& verdict) {
  // Nearly every host of a large list ends here.
  const auto& boot = *verdict.boot;
  if (complete_image_ == verdict.image &&
      (verdict.accepted_boot.empty() ||
       (kernel_.find(boot) != nullptr && command_line_.find(boot) != nullptr &&
        initrd_.find(boot) != nullptr)))
    return nullptr;
  auto known = coverage_by_image_.find(verdict.image);
  if (known == coverage_by_image_.end()) {
    const auto image = config_->base_images.find(verdict.image);
    if (image == config_->base_images.end())
      return nullptr;
    known =
        coverage_by_image_.emplace(verdict.image, protocol::coverage_of_image(image->second)).first;
  }
  if (known->second.is_complete())
    complete_image_ = verdict.image;
  const auto covered = verdict.accepted_boot.empty()
                           ? known->second
                           : protocol::coverage_of_own_boot(known->second, boot);
  if (covered.is_complete())
    return nullptr;
  auto& shared = gaps_[covered];
  if (!shared)
    shared = std::make_shared<const protocol::image_coverage>(covered);
  return shared;
}

protocol::summary_ptr boot_summaries::of(const host_record& record) {
  const auto* const verdict = verdict_on_running_boot(*config_, record);
  if (verdict == nullptr)
    return nullptr;
  const auto& boot = *verdict->boot;
  protocol::boot_summary out;
  out.is_own = verdict->accepted && !verdict->accepted_boot.empty();
  if (out.is_own)
    out.arguments = own_arguments(*verdict);
  out.claims_arguments = out.arguments && !(*command_line_.find(boot))->proven;
  out.image_covers = gap_of(*verdict);
  if (matcher_) {
    const auto answer = matcher_->test(boot);
    out.matches = answer.matches;
    out.rests_on_claim = answer.rests_on_claim;
  }
  if (has_main_facts_) {
    for (const auto& fact : boot.facts)
      if (is_main_fact(*fact))
        out.facts.push_back(without_items(fact));
    return std::make_shared<const protocol::boot_summary>(std::move(out));
  }
  const auto* const kernel = kernel_.find(boot);
  auto& shared =
      summaries_[{kernel == nullptr ? nullptr : kernel->get(), out.is_own, out.arguments.get(),
                  out.matches, out.rests_on_claim, out.claims_arguments, out.image_covers.get()}];
  if (!shared) {
    if (kernel != nullptr)
      out.facts.push_back(without_items(*kernel));
    shared = std::make_shared<const protocol::boot_summary>(std::move(out));
  }
  return shared;
}

} // namespace custos::gateway

#include "actors/attestation/explain/boot_change.hpp"

#include "actors/attestation/boot/database_updates.hpp"
#include "actors/attestation/explain/boot_facts.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/writer.hpp"
#include "messages/protocol/attestation/boot_difference.hpp"
#include "messages/protocol/attestation/change_words.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>
#include <array>
#include <list>
#include <set>
#include <utility>

namespace custos::attestation {

namespace {

namespace et = eventlog::event_type;

/// GRUB measures whole menus as one text.
constexpr std::size_t text_chars_max = 4200;

/// As eventlog::describe() ends what it cuts.
std::string cut(std::string_view text) {
  return text.size() <= text_chars_max ? std::string(text)
                                       : std::string(text.substr(0, text_chars_max)) + "...";
}

/// The measurements of one side of a comparison, by PCR.
class measurement_order {
public:
  explicit measurement_order(std::span<const boot_event> events) {
    for (const auto& e : events) {
      if (e.pcr >= eventlog::pcrs_max || is_systemd_phase(e))
        continue;
      order_.at(e.pcr).emplace_back(e.type, as_text(e.digest));
      sets_ |= e.is_optional ? 1U << e.pcr : 0;
    }
  }

  /// Returns how `after` compares in each PCR. Those outside `differing` count as equal.
  [[nodiscard]] pcr_comparison compare(const measurement_order& after,
                                       std::uint32_t differing) const {
    pcr_comparison out;
    out.sets = sets_;
    for (std::uint32_t pcr = 0; pcr < eventlog::pcrs_max; ++pcr) {
      if (order_.at(pcr).empty())
        out.by_value |= differing & 1U << pcr;
      else if (has(differing, pcr) && order_.at(pcr) != after.order_.at(pcr))
        out.by_events |= 1U << pcr;
      else
        out.equal |= 1U << pcr;
    }
    return out;
  }

private:
  std::array<std::vector<std::pair<std::uint32_t, std::string_view>>, eventlog::pcrs_max> order_;
  std::uint32_t sets_ = 0;
};

/// An image has only the digest of a database. If the boot has appended to it, the content is known
/// nevertheless. This adds that content to the events, and keeps it in `contents`.
void restore_databases(std::vector<boot_event>& before, std::span<const boot_event> after,
                       std::list<bytes>& contents) {
  constexpr std::size_t tried_max = 16;
  const auto is_variable = [](const boot_event& e) {
    return e.pcr == secure_boot_pcr && e.type == et::efi_variable_driver_config;
  };
  std::size_t tried = 0;
  for (const auto& now : after) {
    const auto parsed =
        eventlog::parse_uefi_variable(is_variable(now) ? now.variable : byte_view());
    if (!parsed || ++tried > tried_max)
      continue;
    const auto old = std::ranges::find_if(before, [&](const boot_event& e) {
      return is_variable(e) && e.variable.empty() && e.text.starts_with(parsed->name + " (");
    });
    const auto added =
        old == before.end() ? std::nullopt : appended_signatures(now.variable, old->digest);
    if (!added || added->signatures.empty())
      continue;
    // The first appended signature follows the header of its list.
    constexpr std::ptrdiff_t list_header_bytes = 28;
    const auto length = added->signatures.front().owner.data() - parsed->data.data();
    old->variable = contents.emplace_back(eventlog::make_uefi_variable(
        parsed->guid, parsed->name,
        parsed->data.first(static_cast<std::size_t>(length - list_header_bytes))));
  }
}

/// Commands are told only as far as the digest vouches for them: who boots something else may write
/// another log.
std::string text_of(const eventlog::parsed_log& log, const eventlog::event& e,
                    crypto::hash_alg bank) {
  if (e.pcr == outside_arguments_pcr &&
      e.type == et::ipl) { // The text is UTF-16, and a hint would be cut.
    std::string whole(as_text(e.data));
    std::erase(whole, '\0');
    return cut(whole);
  }
  if (e.pcr != commands_pcr)
    return eventlog::describe(e);
  const auto measured = eventlog::measured_data(log, e, bank);
  if (!measured || measured->empty())
    return {};
  auto text = as_text(e.data);
  if (text.ends_with('\0'))
    text.remove_suffix(1);
  // The digest does not cover the prefix, so it must not hide the start of a kernel.
  auto command = as_text(*measured);
  if (command.ends_with('\0'))
    command.remove_suffix(1);
  if (!kernel_call_in(command).path.empty() && kernel_call_in(text).path.empty())
    return cut("kernel_cmdline: " + std::string(command));
  return cut(text);
}

} // namespace

std::vector<boot_event> events_of(const base_image& image) {
  std::vector<boot_event> out;
  for (const auto& policy : image.pcrs)
    for (const auto& e : policy.events)
      out.push_back({policy.pcr, e.type, e.digest, e.hint, policy.form == pcr_form::set});
  return out;
}

std::vector<boot_event> events_of(const eventlog::parsed_log& log, crypto::hash_alg bank) {
  std::vector<boot_event> out;
  for (const auto& e : log.events) {
    if (!eventlog::is_judged(e, e.pcr))
      continue;
    out.push_back({e.pcr, e.type, to_bytes(log.digest(e, bank)), text_of(log, e, bank)});
    auto& added = out.back();
    if (e.pcr == secure_boot_pcr) {
      if (const auto measured = eventlog::measured_data(log, e, bank, {.shim_extra_byte = true}))
        added.variable = *measured;
      added.is_proven = !added.variable.empty();
    } else if (e.pcr == commands_pcr) {
      added.is_proven = !added.text.empty();
    } else if (e.pcr == outside_arguments_pcr || e.type == et::s_crtm_version) {
      added.is_proven = eventlog::shows_what_was_measured(log, e, bank);
    }
  }
  return out;
}

std::vector<boot_event> events_of(const predicted_boot& boot) {
  std::vector<boot_event> out;
  for (const auto& e : boot.events)
    out.push_back({e.pcr, e.type, e.digest, cut(e.text)});
  return out;
}

described_change describe_change(std::span<const boot_event> before,
                                 std::span<const boot_event> after, std::uint32_t pcrs,
                                 std::uint32_t unlogged) {
  auto compared = measurement_order(before).compare(measurement_order(after), pcrs);
  compared.unlogged = unlogged;
  compared.unknown = compared.by_value & unlogged;
  std::vector<boot_event> known(before.begin(), before.end());
  std::list<bytes> contents;
  if (has(compared.by_events, secure_boot_pcr))
    restore_databases(known, after, contents);
  auto facts = difference(facts_of_events(known), facts_of_events(after), compared);
  return {sentence_of(facts), std::move(facts)};
}

std::string change_in_words(std::span<const boot_event> before, std::span<const boot_event> after,
                            std::uint32_t pcrs) {
  return describe_change(before, after, pcrs).sentence;
}

} // namespace custos::attestation

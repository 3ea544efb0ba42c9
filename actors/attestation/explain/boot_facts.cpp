#include "actors/attestation/explain/boot_facts.hpp"

#include "actors/attestation/boot/firmware.hpp"
#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/explain/boot_change.hpp"
#include "actors/attestation/explain/secure_boot_facts.hpp"
#include "actors/attestation/rule/rule_build.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/octets/octets.hpp"
#include "adapters/text/shortened.hpp"
#include "adapters/text/strings.hpp"
#include "messages/protocol/attestation/boot_facts.hpp"
#include "messages/protocol/attestation/command_line_change.hpp"
#include "messages/protocol/attestation/pcrs.hpp"
#include "messages/protocol/attestation/rejected_boots.hpp"

#include <algorithm>
#include <set>

namespace custos::attestation {

namespace {

/// PCR 10 is IMA's, and from 15 on the running system measures.
constexpr std::uint32_t boot_pcrs = 0b0111'1011'1111'1111;
/// These PCRs are always part of the facts. Others are only if the image judges them.
constexpr std::uint32_t loader_and_firmware_pcrs = 0b0011'1111'1111;
constexpr std::size_t kept_items_max = 12;
constexpr std::size_t kept_command_lines_max = 3;
constexpr std::size_t label_chars_max = 1000;

/// A fact while it is being derived.
struct draft_fact {
  boot_fact fact;
  bool has_claims = false; ///< The text of one of its events was not measured.
};
using draft_facts = std::array<draft_fact, fact_kinds.size()>;

draft_fact& draft_of(draft_facts& all, std::string_view kind) {
  return all.at(static_cast<std::size_t>(std::ranges::find(fact_kinds, kind, &fact_kind::kind) -
                                         fact_kinds.begin()));
}

std::string short_digest(byte_view data) {
  return crypto::hex(crypto::sha256(data)).substr(0, fact_digest_digits);
}

std::string printable_label(std::string_view text) {
  std::string out(text);
  std::ranges::replace_if(
      out, [](char c) { return c < 0x20 || c > 0x7E; }, '?');
  return out;
}

std::string loader_name(std::string_view path) {
  for (const auto& [part, name] :
       {std::pair{"shim", "shim"}, std::pair{"grub", "GRUB"}, std::pair{"systemd", "systemd-boot"}})
    if (path.find(part) != std::string_view::npos)
      return name;
  return {};
}

/// Some firmware measures a number of 16 bytes in place of a text.
bool is_firmware_version(const boot_event& e) {
  return e.type == eventlog::event_type::s_crtm_version && e.text.size() > 2 &&
         e.text.find("\\x") == std::string::npos;
}

/// Completes the item of an event, and returns the kind of fact that it belongs to.
std::string_view read_item(const boot_event& e, boot_part part, fact_item& item) {
  if (part == boot_part::secure_boot)
    return read_secure_boot_item(e, item);
  if (part == boot_part::firmware && is_firmware_version(e)) {
    item.label = plain_name(e.text);
  } else if (part == boot_part::boot_loader) {
    item.label = loader_name(e.text);
  } else if (part == boot_part::kernel || part == boot_part::initrd) {
    item.label = version_in(e.text);
  } else if (part == boot_part::loader_settings) {
    item.label = without_uuids(e.text);
  } else if (part == boot_part::command_line &&
             (e.pcr == commands_pcr || e.pcr == outside_arguments_pcr)) {
    const auto call = kernel_call_in(e.text);
    item.name = printable_label(call.path);
    item.label = printable_label(call.arguments);
  }
  return to_string(part);
}

/// Everything that ran before the last boot loader is one too, whatever the host calls it.
std::vector<boot_part> parts_with_loaders(std::span<const boot_event> events) {
  auto out = parts_of(events);
  bool has_later_loader = false;
  for (auto i = out.size(); i-- > 0;) {
    if (has_later_loader && events[i].pcr == programs_pcr && out[i] == boot_part::kernel)
      out[i] = boot_part::boot_loader;
    has_later_loader = has_later_loader || out[i] == boot_part::boot_loader;
  }
  return out;
}

/// Returns the last item in this PCR, or an empty one.
fact_item last_item(const boot_fact& fact, std::uint32_t pcr) {
  const auto found = std::find_if(fact.items.rbegin(), fact.items.rend(),
                                  [pcr](const fact_item& item) { return item.pcr == pcr; });
  return found == fact.items.rend() ? fact_item{} : *found;
}

draft_facts drafts_of(std::span<const boot_event> events) {
  draft_facts out;
  for (const auto& [kind, title, is_main] : fact_kinds)
    draft_of(out, kind).fact.kind = kind;
  const auto parts = parts_with_loaders(events);
  for (std::size_t i = 0; i < events.size(); ++i) {
    const auto& e = events[i];
    if (e.pcr >= eventlog::pcrs_max || is_systemd_phase(e))
      continue;
    fact_item item{e.pcr, crypto::hex(e.digest)};
    item.is_optional = e.is_optional;
    auto& draft = draft_of(out, read_item(e, parts[i], item));
    draft.has_claims |= !e.is_proven && (!item.label.empty() || !item.name.empty());
    draft.fact.items.push_back(std::move(item));
    // A command whose text is unknown may have started the kernel with other arguments.
    draft_of(out, "command-line").has_claims |= e.pcr == commands_pcr && !e.is_proven;
  }
  // Command lines are measured, and the names of files are not, so those count only without them.
  auto& kernel = draft_of(out, "kernel").fact;
  kernel.label = version_in(last_item(draft_of(out, "command-line").fact, commands_pcr).name);
  for (const auto pcr : {programs_pcr, files_pcr})
    if (kernel.label.empty())
      kernel.label = last_item(kernel, pcr).label;
  return out;
}

std::string joined_labels(const boot_fact& fact) {
  std::vector<std::string_view> labels;
  for (const auto& item : std::span(fact.items).first(std::min(fact.items.size(), kept_items_max)))
    if (!item.label.empty() && std::ranges::count(labels, item.label) == 0)
      labels.push_back(item.label);
  return text::joined(labels);
}

void label_command_line(draft_fact& draft) {
  auto& fact = draft.fact;
  const auto outside = last_item(fact, outside_arguments_pcr).label;
  fact.label = last_item(fact, commands_pcr).label;
  fact.label.append(fact.label.empty() || outside.empty() ? "" : " ").append(outside);
  const auto in = [&](std::uint32_t pcr) {
    return std::ranges::count(fact.items, pcr, &fact_item::pcr);
  };
  // The sections of a unified kernel image may have arguments that the log does not show.
  fact.proven = !draft.has_claims && in(commands_pcr) + in(outside_arguments_pcr) == 1 &&
                in(sections_pcr) == 0 && !fact.label.ends_with("...");
}

/// The names of kernels, initrds and boot loaders are those of files, so they are never proven.
void add_label(draft_fact& draft) {
  auto& fact = draft.fact;
  if (fact.kind == "command-line") {
    label_command_line(draft);
  } else if (fact.items.front().pcr == secure_boot_pcr) {
    fact.label = text::shortened(secure_boot_label(fact), label_chars_max);
    fact.proven = !draft.has_claims;
  } else if (fact.kind == "firmware" || fact.kind == "boot-loader" || fact.kind == "initrd") {
    fact.label = joined_labels(fact);
    fact.proven = fact.kind == "firmware" && !draft.has_claims;
  }
  fact.proven = fact.proven && !fact.label.empty();
}

std::string digest_of_items(std::span<const fact_item> items) {
  octet_writer all;
  for (const auto& item : items)
    all.number(item.pcr, 1).octets(as_bytes(item.digest));
  return short_digest(all.view());
}

/// Returns one item for each PCR of `items`. Their order and repetitions do not count, because
/// GRUB repeats commands for each entry of its menu. The boot's registers cover both.
std::vector<fact_item> condensed(std::vector<fact_item> items) {
  const auto key = [](const fact_item& item) { return std::tie(item.pcr, item.digest); };
  std::ranges::sort(items, {}, key);
  const auto is_same = [&key](const fact_item& a, const fact_item& b) { return key(a) == key(b); };
  items.erase(std::unique(items.begin(), items.end(), is_same), items.end());
  std::vector<fact_item> out;
  for (auto first = items.begin(); first != items.end();) {
    const auto end = std::ranges::upper_bound(items, first->pcr, {}, &fact_item::pcr);
    out.emplace_back(fact_item{first->pcr, digest_of_items({first, end})}).count =
        static_cast<std::uint32_t>(end - first);
    first = end;
  }
  return out;
}

/// Leaves the items that a difference names, and condenses the others.
void limit_items(boot_fact& fact) {
  auto& items = fact.items;
  const bool is_named =
      items.front().pcr == secure_boot_pcr || fact.kind == "boot-loader" || fact.kind == "kernel";
  if (fact.kind == "command-line") { // The last one counts, so the earlier ones are condensed.
    const auto has_text = [](const fact_item& item) {
      return !item.label.empty() || !item.name.empty();
    };
    const auto texts = static_cast<std::size_t>(
        items.end() - std::stable_partition(items.begin(), items.end(), std::not_fn(has_text)));
    const auto end =
        items.end() - static_cast<std::ptrdiff_t>(std::min(texts, kept_command_lines_max));
    auto earlier = condensed({items.begin(), end});
    items.insert(items.erase(items.begin(), end), earlier.begin(), earlier.end());
  } else {
    const auto kept = is_named ? std::min(items.size(), kept_items_max) : 0;
    const auto further =
        condensed({items.begin() + static_cast<std::ptrdiff_t>(kept), items.end()});
    items.resize(kept);
    items.insert(items.end(), further.begin(), further.end());
  }
  if (fact.kind == "loader-settings") // These are compared by their labels.
    for (auto& item : items)
      item.label = item.digest;
  items.shrink_to_fit();
}

/// Firmware is known by the values of its PCRs, as in the lists of images. Its digest therefore
/// begins with the id that those lists have for it.
void identify_firmware(boot_fact& fact, const banked_boot& boot, const base_image* image) {
  octet_writer values;
  for (const auto pcr : pcrs_in(boot.quoted.mask & firmware_code_pcrs))
    values.number(pcr, 1).octets(boot.value_to_list(pcr).value);
  fact.digest = short_digest(values.view());
  const bool is_listed = image != nullptr && (judged_pcrs(*image) & firmware_code_pcrs) != 0;
  fact.items = {{0, short_digest(boot.value_to_accept(0).value),
                 is_listed ? plain_name(firmware_name(firmware_of(*image, boot))) : fact.label}};
}

std::optional<banked_boot> bank_for_facts(const boot_evidence& boot, const base_image* image) {
  if (auto banked = image == nullptr ? std::nullopt : in_bank_of(*image, boot))
    return banked;
  for (const auto alg :
       {crypto::hash_alg::sha256, crypto::hash_alg::sha384, crypto::hash_alg::sha512}) {
    const auto* const quoted = find_bank(boot.banks, alg);
    const auto* const replayed = boot.replayed.find(alg);
    if (quoted != nullptr && replayed != nullptr)
      return banked_boot{*quoted, boot.log, *replayed,
                         boot.before_os == nullptr ? nullptr : boot.before_os->find(alg)};
  }
  return std::nullopt;
}

/// Returns the digits of each PCR's value, so that a boot with a log can be compared with one
/// without. Only PCR 11 goes by its events, because systemd adds its phases there.
std::string registers_of(const boot_facts& facts, const banked_boot& boot,
                         std::span<const boot_event> events) {
  bytes sections;
  for (const auto& e : events)
    if (e.pcr == sections_pcr && !is_systemd_phase(e))
      sections.insert(sections.end(), e.digest.begin(), e.digest.end());
  std::string out;
  for (const auto pcr : pcrs_in(facts.logged | facts.unlogged))
    out += has(facts.logged, pcr) && pcr == sections_pcr
               ? short_digest(sections)
               : crypto::hex(boot.value_to_accept(pcr).value).substr(0, register_digits);
  return out;
}

/// Returns the PCRs that the facts cover. systemd extends PCR 11 while the host runs, and often
/// without a log, so that PCR would make one boot look like several.
std::uint32_t covered_pcrs(const banked_boot& boot, std::uint32_t judged) {
  auto out = loader_and_firmware_pcrs | judged;
  for (const auto pcr : pcrs_in(boot.replayed.touched & ~(1U << sections_pcr)))
    out |= boot.replays(pcr) ? 1U << pcr : 0;
  return out & boot_pcrs & boot.quoted.mask;
}

/// Marks the events whose text the TPM has measured, but which may not be what they claim. Root on
/// the host can extend any PCR after the boot, and give the real events other types.
void doubt_texts(std::vector<boot_event>& events, const banked_boot& boot, std::uint32_t judged) {
  const auto count_in = [&events](std::uint32_t pcr) {
    return std::ranges::count(events, pcr, &boot_event::pcr);
  };
  const auto lacks_log = [&boot](std::uint32_t pcr) {
    return has(boot.quoted.mask, pcr) && !boot.replays(pcr);
  };
  auto doubtful = ~(judged | 1U | 1U << secure_boot_pcr);
  if (!read_secure_boot(boot.log, boot.quoted.alg))
    doubtful |= 1U << secure_boot_pcr;
  if (lacks_log(commands_pcr) || lacks_log(outside_arguments_pcr) ||
      count_in(outside_arguments_pcr) > (count_in(commands_pcr) == 0 ? 1 : 0))
    doubtful |= 1U << commands_pcr | 1U << outside_arguments_pcr;
  const auto separator = crypto::digest(boot.quoted.alg, {bytes(4)});
  for (auto& e : events) {
    e.is_proven = e.is_proven && !has(doubtful, e.pcr);
    if (e.pcr == 0 && std::ranges::equal(e.digest, separator))
      doubtful |= 1U;
  }
}

} // namespace

boot_facts facts_of_events(std::span<const boot_event> events) {
  boot_facts out;
  for (auto& draft : drafts_of(events))
    if (!draft.fact.items.empty() || !draft.fact.label.empty())
      out.facts.push_back(std::make_shared<const boot_fact>(std::move(draft.fact)));
  return out;
}

facts_ptr facts_of_boot(const boot_evidence& boot, const base_image* image) {
  const auto banked = bank_for_facts(boot, image);
  if (!banked)
    return nullptr;
  boot_facts out;
  const auto judged = image == nullptr ? loader_and_firmware_pcrs : judged_pcrs(*image);
  for (const auto pcr : pcrs_in(covered_pcrs(*banked, judged)))
    (banked->replays(pcr) ? out.logged : out.unlogged) |= 1U << pcr;
  auto events = events_of(boot.log, banked->quoted.alg);
  std::erase_if(events, [&out](const boot_event& e) {
    return e.pcr >= eventlog::pcrs_max || !has(out.logged, e.pcr);
  });
  out.registers = registers_of(out, *banked, events);
  out.id = short_digest(as_bytes(std::to_string(out.logged | out.unlogged) + out.registers));
  if ((out.logged & loader_pcrs) == loader_pcrs)
    if (const auto rule = rule_of_boot(boot.log, banked->quoted.alg))
      out.entry = entry_id_of(*rule);
  doubt_texts(events, *banked, judged);
  auto drafts = drafts_of(events);
  for (const auto pcr : pcrs_in(out.unlogged & ~1U))
    draft_of(drafts, "others")
        .fact.items.push_back({pcr, crypto::hex(banked->value_to_accept(pcr).value)});
  for (auto& draft : drafts) {
    auto& fact = draft.fact;
    if (!fact.items.empty()) {
      fact.digest = digest_of_items(fact.items);
      add_label(draft);
      limit_items(fact);
    }
    if (fact.kind == "firmware" && has(banked->quoted.mask, 0))
      identify_firmware(fact, *banked, image);
    if (!fact.items.empty())
      out.facts.push_back(shared_fact(std::move(fact)));
  }
  return std::make_shared<const boot_facts>(std::move(out));
}

} // namespace custos::attestation

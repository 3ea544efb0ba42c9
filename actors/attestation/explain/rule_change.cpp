#include "actors/attestation/explain/rule_change.hpp"

#include "actors/attestation/explain/boot_change.hpp"
#include "actors/attestation/rule/rule_build.hpp"
#include "adapters/bootloader/grub_trace.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/attestation/change_words.hpp"
#include "messages/protocol/attestation/command_line_change.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

namespace custos::attestation {
namespace {

/// Returns events for the loaders and one entry. The kernel's name is the host's own text, so only
/// its version is used.
std::vector<boot_event> events_of_entry(const boot_rule& rule, const kernel_entry& entry) {
  std::vector<boot_event> out;
  const auto add = [&out](std::uint32_t pcr, const bytes& digest, std::string text) {
    if (!digest.empty())
      out.push_back({pcr, eventlog::event_type::ipl, digest, std::move(text)});
  };
  for (const auto& digest : rule.loaders.front())
    add(programs_pcr, digest, "/loader");
  add(programs_pcr, entry.program, "/vmlinuz");
  const auto line = "kernel_cmdline: /vmlinuz-" + version_in(entry.name) + " " + entry.arguments;
  add(commands_pcr, to_bytes(as_bytes(line)), line);
  add(files_pcr, entry.kernel, "/vmlinuz");
  for (const auto& digest : entry.initrds)
    add(files_pcr, digest, "initrd");
  add(files_pcr, entry.joined_initrds, "initrd");
  return out;
}

bool is_allowed_by(const boot_rule& rule, const kernel_entry& entry, const boot_event& e,
                   boot_part part) {
  if (e.pcr == files_pcr) // The kernel's copy of its arguments only repeats PCR 8.
    return std::ranges::count(rule.files, e.digest) != 0 || part == boot_part::command_line;
  if (e.pcr != commands_pcr || e.text.empty())
    return false;
  const auto text = std::string_view(e.text).substr(e.text.find(' ') + 1);
  if (part == boot_part::command_line)
    return text == entry.name + " " + entry.arguments;
  return part == boot_part::boot_menu || std::ranges::count(rule.commands, text) != 0 ||
         bootloader::kind_of_grub_command(text) == bootloader::grub_command_kind::harmless;
}

} // namespace

void replace_software(std::vector<boot_event>& before, const boot_rule& rule,
                      std::span<const boot_event> after) {
  const auto same = std::ranges::find_if(rule.entries, [after](const kernel_entry& one) {
    return std::ranges::count(after, one.kernel, &boot_event::digest) != 0;
  });
  const auto& entry = same == rule.entries.end() ? rule.entries.front() : *same;
  auto known = events_of_entry(rule, entry);
  const auto parts = parts_of(after);
  for (std::size_t i = 0; i < after.size(); ++i) {
    if (!is_allowed_by(rule, entry, after[i], parts[i]))
      continue;
    if (after[i].pcr == commands_pcr && parts[i] == boot_part::command_line)
      *std::ranges::find(known, commands_pcr, &boot_event::pcr) = after[i];
    else
      known.push_back(after[i]);
  }
  std::erase_if(before, [](const boot_event& e) { return has(loader_pcrs, e.pcr); });
  for (auto& e : known) {
    e.is_summary = true;
    before.push_back(std::move(e));
  }
}

described_change next_boot_change(const std::string& image, const boot_rule& running,
                                  const boot_rule& next, bool verifies_signatures) {
  auto change = describe_change(events_of_entry(running, running.entries.front()),
                                events_of_entry(next, next.entries.front()), loader_pcrs);
  auto shared = next;
  shared.entries.resize(1);
  auto& entry = shared.entries.front();
  entry.arguments = without_uuids(entry.arguments);
  octet_writer input;
  input.part(as_bytes("next boot of " + image), 4)
      .number(entry.initrds == running.entries.front().initrds ? 1 : 0, 1);
  if (verifies_signatures && !entry.program.empty()) {
    shared.files.clear();
    entry.joined_initrds.clear();
    std::ranges::fill(entry.initrds, bytes());
  }
  write_rule(input, shared);
  const auto digest = crypto::hex(crypto::sha256(input.view())).substr(0, change_digest_digits);
  if (change.facts.parts.empty())
    change.facts.parts.push_back(routine_change(boot_part::boot_menu));
  change.sentence = join_change({sentence_of(change.facts), digest});
  return change;
}

} // namespace custos::attestation

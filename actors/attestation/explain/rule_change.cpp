#include "actors/attestation/explain/rule_change.hpp"

#include "actors/attestation/explain/boot_change.hpp"
#include "actors/attestation/rule/rule_build.hpp"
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

} // namespace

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

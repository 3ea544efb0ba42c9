#include "messages/protocol/attestation/rejected_boots.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/text/printable.hpp"
#include "messages/boot_rule.hpp"
#include "messages/clock.hpp"
#include "messages/protocol/attestation/boot_facts.hpp"
#include "messages/protocol/attestation/command_line_change.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

/// Returns a digest of all facts except the boot loader's menu and settings.
std::string digest_without_menu(const boot_facts& boot) {
  std::string measured;
  for (const auto& fact : boot.facts)
    if (fact->kind != "boot-menu" && fact->kind != "loader-settings")
      measured.append(fact->kind).append("=").append(fact->digest).append(" ");
  return crypto::hex(crypto::sha256(as_bytes(measured))).substr(0, fact_digest_digits);
}

std::string mark_of_pcr(std::uint32_t pcr, std::string_view digits) {
  return std::to_string(pcr).append(":").append(digits.substr(0, register_digits));
}

std::vector<std::string> marks_of_pcrs(const boot_facts& boot, std::uint32_t pcrs) {
  std::vector<std::string> out;
  for (const auto pcr : pcrs_in(pcrs & (boot.logged | boot.unlogged)))
    out.push_back(mark_of_pcr(pcr, register_of(boot, pcr)));
  return out;
}

/// Returns whether `wanted` has marks, and `all` has each of them.
bool has_marks(const std::vector<std::string>& all, const std::vector<std::string>& wanted) {
  return !wanted.empty() && std::ranges::all_of(wanted, [&all](const std::string& mark) {
    return std::ranges::count(all, mark) != 0;
  });
}

/// PCR 11 is left out, because an announcement has its value and a boot's facts have its events.
constexpr std::uint32_t marked_pcrs = ~(1U << sections_pcr);

} // namespace

std::string entry_id_of(const boot_rule& rule) {
  if (rule.loaders.empty() || rule.entries.empty())
    return {};
  const auto& entry = rule.entries.front();
  std::string all;
  for (const auto& loader : rule.loaders.front())
    all.append(crypto::hex(loader)).append(" ");
  all.append("kernel ").append(crypto::hex(entry.kernel));
  for (const auto& initrd : entry.initrds)
    all.append(" ").append(crypto::hex(initrd));
  all.append(" arguments ").append(comparable_arguments(entry.arguments));
  return crypto::hex(crypto::sha256(as_bytes(all))).substr(0, fact_digest_digits);
}

std::vector<std::string> rejection_marks_of(const boot_facts& boot) {
  auto out = marks_of_pcrs(boot, marked_pcrs);
  if (!boot.entry.empty())
    out.push_back(boot.entry);
  return out;
}

std::vector<std::string> rejection_marks_of(const accepted_boot& announced,
                                            const boot_facts* running) {
  std::vector<std::string> out;
  if (announced.rule)
    out.push_back(entry_id_of(*announced.rule));
  else
    for (const auto& one : announced.pcrs)
      if (has(loader_pcrs, one.pcr))
        out.push_back(mark_of_pcr(one.pcr, crypto::hex(one.value)));
  if (running != nullptr && has_marks(rejection_marks_of(*running), out))
    out.clear();
  return out;
}

// The kinds of facts rest on names that the host supplies, so the boot's own id counts as well.
std::string rejection_id_of(const boot_facts& boot) {
  return boot.id + "." + digest_without_menu(boot);
}

const rejected_boot* rejection_of(const host_boots& all, std::string_view id) {
  const auto found = std::ranges::find(all.rejected, id, &rejected_boot::id);
  return found == all.rejected.end() ? nullptr : &*found;
}

const rejected_boot* rejection_of(const host_boots& all, const boot_facts& boot) {
  if (all.rejected.empty())
    return nullptr;
  const auto start = boot.id + ".";
  const auto end = "." + digest_without_menu(boot);
  const auto marks = rejection_marks_of(boot);
  const auto found = std::ranges::find_if(all.rejected, [&](const rejected_boot& one) {
    return one.id.starts_with(start) || one.id.ends_with(end) || has_marks(marks, one.marks);
  });
  return found == all.rejected.end() ? nullptr : &*found;
}

const rejected_boot* rejection_of(const host_boots& all, const accepted_boot& announced,
                                  const boot_facts* running) {
  if (const auto* const same = rejection_of(all, announced.id);
      same != nullptr || all.rejected.empty())
    return same;
  const auto software = rejection_marks_of(announced, running);
  const auto firmware = running == nullptr ? std::vector<std::string>()
                                           : marks_of_pcrs(*running, marked_pcrs & ~loader_pcrs);
  const auto found = std::ranges::find_if(all.rejected, [&](const rejected_boot& one) {
    const bool was_announced = one.id.find('.') == std::string::npos;
    return has_marks(one.marks, software) && (was_announced || has_marks(one.marks, firmware));
  });
  return found == all.rejected.end() ? nullptr : &*found;
}

host_boots with_rejection(host_boots all, rejected_boot rejection) {
  if (all.rejected.size() >= rejected_boots_max)
    all.rejected.erase(all.rejected.begin());
  all.rejected.push_back(std::move(rejection));
  ++all.revision;
  return all;
}

std::string rejection_in_words(const rejected_boot& rejection) {
  auto out = "by " + rejection.by + " at " + timestamp(rejection.since);
  if (!rejection.reason.empty())
    out.append(": ").append(rejection.reason);
  return text::printable(out);
}

} // namespace custos::attestation

#include "messages/protocol/attestation/change_facts.hpp"

#include "messages/protocol/attestation/change_words.hpp"
#include "messages/protocol/earlier/change_sentence.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace custos::attestation {

namespace {

/// A stored verdict cannot be read if one of its lists has more than 64 elements.
constexpr std::size_t changed_parts_max = 32;

std::string reason_to_stand_out(std::span<const changed_part> parts) {
  constexpr std::array most_serious_first{
      std::pair{boot_part::unlogged, "its log does not show what it booted"},
      std::pair{boot_part::command_line, "other kernel arguments"},
      std::pair{boot_part::option_roms, "other code on a card"},
      std::pair{boot_part::secure_boot, "Secure Boot has changed"},
      std::pair{boot_part::mok_list, "Secure Boot has changed"}};
  for (const auto& [part, reason] : most_serious_first)
    for (const auto& changed : parts)
      if (changed.unusual && is_change_of(changed, part))
        return reason;
  return {};
}

} // namespace

std::string_view to_string(boot_part part) {
  constexpr std::array names{
      "secure-boot",     "firmware",        "boot-loader",  "kernel",      "initrd",
      "command-line",    "mok-list",        "microcode",    "option-roms", "firmware-settings",
      "partition-table", "loader-settings", "loader-files", "boot-menu",   "unified-kernel",
      "unlogged",        "others"};
  static_assert(names.size() == static_cast<std::size_t>(boot_part::others) + 1);
  return names.at(static_cast<std::size_t>(part));
}

changed_part routine_change(boot_part part, std::string_view before, std::string_view after) {
  return {std::string(to_string(part)), std::string(before), std::string(after)};
}

changed_part unusual_change(boot_part part) {
  return {std::string(to_string(part)), {}, {}, true};
}

bool is_change_of(const changed_part& changed, boot_part part) {
  return changed.part == to_string(part);
}

boot_change facts_of_parts(std::span<const changed_part> parts) {
  boot_change out{{}, reason_to_stand_out(parts)};
  std::size_t chars = 0;
  for (const auto& changed : parts) {
    if (std::ranges::count(out.parts, changed) != 0)
      continue;
    chars += phrase_of(changed).size() + 2;
    if (out.parts.empty() || (out.parts.size() < changed_parts_max && chars <= change_chars_max))
      out.parts.push_back(changed);
    else
      ++out.omitted;
  }
  return out;
}

boot_change given_or_derived(const std::optional<boot_change>& given, std::string_view sentence) {
  return given ? *given : protocol::read_change_sentence(sentence);
}

bool changes_firmware(const boot_change& change) {
  return std::ranges::any_of(change.parts, [](const changed_part& changed) {
    return is_change_of(changed, boot_part::firmware) ||
           is_change_of(changed, boot_part::firmware_settings) ||
           is_change_of(changed, boot_part::option_roms);
  });
}

} // namespace custos::attestation

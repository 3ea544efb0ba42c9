#include "messages/protocol/attestation/change_words.hpp"

#include "adapters/text/strings.hpp"
#include "messages/protocol/attestation/change_facts.hpp"
#include "messages/protocol/attestation/command_line_change.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>
#include <array>

namespace custos::attestation {

namespace {

/// Returns the words for a part of which only the fact that it differs is known.
std::string words_for_part(const changed_part& changed) {
  constexpr std::array words{std::pair{boot_part::secure_boot, "Secure Boot"},
                             std::pair{boot_part::firmware, "firmware"},
                             std::pair{boot_part::boot_loader, "boot loader"},
                             std::pair{boot_part::kernel, "kernel"},
                             std::pair{boot_part::initrd, "a different initrd"},
                             std::pair{boot_part::command_line, "command line"},
                             std::pair{boot_part::mok_list, "MokList"},
                             std::pair{boot_part::option_roms, "option ROMs"},
                             std::pair{boot_part::firmware_settings, "firmware settings"},
                             std::pair{boot_part::partition_table, "partition table"},
                             std::pair{boot_part::loader_settings, "boot loader's settings"},
                             std::pair{boot_part::loader_files, "files of the boot loader"},
                             std::pair{boot_part::boot_menu, "boot menu"},
                             std::pair{boot_part::unified_kernel, "unified kernel image"}};
  for (const auto& [part, text] : words)
    if (is_change_of(changed, part))
      return text;
  return changed.part;
}

std::string pcrs_in_words(const changed_part& changed) {
  std::string numbers;
  for (const auto pcr : pcrs_in(changed.pcrs))
    numbers.append(numbers.empty() ? "" : " and ").append(std::to_string(pcr));
  if (is_change_of(changed, boot_part::unlogged))
    return "no log explains PCR " + numbers;
  if (changed.pcrs == 1U << programs_pcr)
    return "boot loader or kernel";
  return changed.pcrs == 1U << commands_pcr ? "boot loader's commands" : "PCR " + numbers;
}

std::string signed_entries(char sign, const std::vector<std::string>& names, std::uint32_t more,
                           std::uint32_t hashes) {
  std::string out;
  const auto add = [&](const std::string& words) { out.append(" ").append(1, sign).append(words); };
  std::ranges::for_each(names, add);
  if (more != 0)
    add(std::to_string(more) + " certificates");
  if (hashes != 0)
    add(std::to_string(hashes) + (hashes == 1 ? " hash" : " hashes"));
  return out;
}

std::string entries_in_words(const changed_part& changed) {
  const auto listed =
      signed_entries('+', changed.added, changed.more, changed.added_hashes) +
      signed_entries('-', changed.removed, changed.more_removed, changed.removed_hashes);
  return changed.name + ":" + (listed.empty() ? " listed otherwise" : listed);
}

std::string entry_count_in_words(const changed_part& changed) {
  auto out = changed.name + ": ";
  if (changed.before.empty())
    out += "other entries";
  else
    out.append(changed.before).append(" -> ").append(changed.after).append(" entries");
  if (!changed.kept.empty())
    out.append(" (now").append(signed_entries('=', changed.kept, changed.more, 0)).append(")");
  return out;
}

std::string arguments_in_words(const changed_part& changed) {
  std::string out;
  for (auto [sign, words] : {std::pair<const char*, std::string_view>(" +", changed.after),
                             std::pair<const char*, std::string_view>(" -", changed.before)})
    for (const auto word : kernel_arguments_in(words))
      out.append(sign).append(word);
  if (!changed.name.empty())
    out.append(" reordered as ").append(changed.name);
  for (const auto& word : changed.kept)
    out.append(" its ").append(word);
  out.insert(0, out.empty() ? "command line" : "command line:");
  if (changed.more != 0)
    out.append(" and ").append(std::to_string(changed.more)).append(" more words");
  return out;
}

/// Returns the phrase of a change that has a `how`, or an empty text if this release lacks it.
std::string words_for_how(const changed_part& changed) {
  namespace how = changed_how;
  const auto& name = changed.name;
  const std::array<std::pair<std::string_view, std::string>, 10> simple{
      {{how::state, "Secure Boot " + changed.after},
       {how::missing, name + " is missing"},
       {how::added, name + " is new"},
       {how::variable, "Secure Boot's " + name},
       {how::signer, name.empty() ? "another signer" : "signed by " + name},
       {how::setting, name},
       {how::beside, "another program beside the kernel"},
       {how::rebuilt, words_for_part(changed) + " " + name + " rebuilt"},
       {how::named, words_for_part(changed) + " now " + name},
       {how::several, std::to_string(changed.more) + " command lines"}}};
  for (const auto& [code, words] : simple)
    if (changed.how == code)
      return words;
  if (changed.how == how::entries)
    return entries_in_words(changed);
  return changed.how == how::entry_count ? entry_count_in_words(changed) : "";
}

} // namespace

std::string phrase_of(const changed_part& changed) {
  if (changed.pcrs != 0)
    return pcrs_in_words(changed);
  if (auto words = changed.how.empty() ? "" : words_for_how(changed); !words.empty())
    return words;
  if (is_change_of(changed, boot_part::command_line))
    return arguments_in_words(changed);
  auto out = words_for_part(changed);
  if (!changed.before.empty() && !changed.after.empty())
    out.append(" ").append(changed.before).append(" -> ").append(changed.after);
  if (!changed.added.empty())
    out.append(" (").append(text::joined(changed.added)).append(")");
  return out;
}

std::string changed_in_words(const boot_change& change) {
  std::string out;
  if (!change.to_image.empty())
    out.append("image ").append(change.from_image).append(" -> ").append(change.to_image);
  for (const auto& changed : change.parts)
    out.append(out.empty() ? "" : ", ").append(phrase_of(changed));
  if (change.omitted != 0)
    out.append(" and ").append(std::to_string(change.omitted)).append(" more");
  return out;
}

std::string unchanged_in_words(const boot_change& change) {
  const auto& equal = change.unchanged;
  std::string out;
  for (std::size_t i = 0; i < equal.size(); ++i) {
    if (i != 0)
      out += i + 1 == equal.size() ? " and " : ", ";
    out += words_for_part({equal[i]});
  }
  return out;
}

std::string sentence_of(const boot_change& change) {
  auto out = changed_in_words(change);
  if (!out.empty() && !change.unchanged.empty())
    out.append("; ")
        .append(unchanged_in_words(change))
        .append(change.unchanged.size() == 1 ? " is equal" : " are equal");
  return out;
}

} // namespace custos::attestation

#include "messages/protocol/earlier/change_sentence.hpp"

#include "messages/protocol/attestation/change_facts.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/host_documents.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <utility>

namespace custos::protocol {

namespace {

using attestation::boot_part;
using known_phrase = std::pair<std::string_view, boot_part>;

/// These count anywhere in a phrase. The most serious come first.
constexpr std::array unusual_phrases{known_phrase{"no log explains", boot_part::unlogged},
                                     known_phrase{"command line: +", boot_part::command_line},
                                     known_phrase{"command line: -", boot_part::command_line},
                                     known_phrase{"more words", boot_part::command_line},
                                     known_phrase{"command lines", boot_part::command_line},
                                     known_phrase{"reordered as", boot_part::command_line},
                                     known_phrase{"PCR 12", boot_part::command_line},
                                     known_phrase{"option ROMs", boot_part::option_roms},
                                     known_phrase{"Secure Boot", boot_part::secure_boot},
                                     known_phrase{"MokList", boot_part::mok_list}};

/// These count at the start of a phrase. The first match wins.
constexpr std::array routine_phrases{
    known_phrase{"PK", boot_part::secure_boot},
    known_phrase{"KEK", boot_part::secure_boot},
    known_phrase{"db", boot_part::secure_boot},
    known_phrase{"signed by ", boot_part::secure_boot},
    known_phrase{"another signer", boot_part::secure_boot},
    known_phrase{"firmware settings", boot_part::firmware_settings},
    known_phrase{"firmware", boot_part::firmware},
    known_phrase{"boot loader or kernel", boot_part::others},
    known_phrase{"boot loader's", boot_part::loader_settings},
    known_phrase{"boot loader", boot_part::boot_loader},
    known_phrase{"kernel", boot_part::kernel},
    known_phrase{"another program beside the kernel", boot_part::kernel},
    known_phrase{"unified kernel image", boot_part::unified_kernel},
    known_phrase{"a different initrd", boot_part::initrd},
    known_phrase{"command line", boot_part::command_line},
    known_phrase{"microcode", boot_part::microcode},
    known_phrase{"partition table", boot_part::partition_table},
    known_phrase{"boot menu", boot_part::boot_menu},
    known_phrase{"files of the boot loader", boot_part::loader_files}};

/// Returns the list of changes. A boot that an update rule has accepted has no digest, and its
/// description ends with "; 2 menu entries".
std::string_view changed_list_in(std::string_view sentence) {
  auto [description, digest] = attestation::split_change(sentence);
  if (const auto menu = description.find(" menu entr");
      digest.empty() && menu != std::string_view::npos) {
    const auto separator = description.find_last_not_of("0123456789", menu - 1);
    if (separator != std::string_view::npos && description.substr(0, separator + 1).ends_with("; "))
      description = description.substr(0, separator - 1);
  }
  return attestation::lists_in(description).changed;
}

/// Returns the list without the " and 3 more" that counts the phrases that did not fit.
std::string_view without_omitted_count(std::string_view list) {
  constexpr std::string_view more = " more";
  if (!list.ends_with(more))
    return list;
  auto rest = list.substr(0, list.size() - more.size());
  rest = rest.substr(0, rest.find_last_not_of("0123456789") + 1);
  constexpr std::string_view conjunction = " and ";
  return rest.ends_with(conjunction) ? rest.substr(0, rest.size() - conjunction.size()) : list;
}

/// Removes the first phrase from `list` and returns it. "boot loader (shim, GRUB)" is one phrase.
std::string_view take_phrase(std::string_view& list) {
  const auto names_end = list.starts_with("boot loader (") ? list.find(')') : 0;
  const auto phrase = list.substr(0, list.find(", ", names_end));
  list.remove_prefix(std::min(phrase.size() + 2, list.size()));
  return phrase;
}

/// Reads the words of "command line: +added -removed".
void read_changed_arguments(std::string_view phrase, changed_part& into) {
  constexpr std::string_view label = "command line: ";
  if (!phrase.starts_with(label))
    return;
  for (phrase.remove_prefix(label.size()); phrase.starts_with('+') || phrase.starts_with('-');) {
    const auto word = phrase.substr(0, phrase.find(' '));
    auto& words = word.front() == '+' ? into.after : into.before;
    words.append(words.empty() ? "" : " ").append(word.substr(1));
    phrase.remove_prefix(std::min(word.size() + 1, phrase.size()));
  }
}

/// Reads the " 1.07 -> 1.08" that follows the name of a part, if the part has versions.
changed_part read_changed_versions(boot_part part, std::string_view rest) {
  constexpr std::string_view arrow = " -> ";
  const auto at = rest.find(arrow, 1);
  const bool has_versions =
      part == boot_part::firmware || part == boot_part::kernel || part == boot_part::unified_kernel;
  if (!has_versions || at == std::string_view::npos)
    return attestation::routine_change(part);
  return attestation::routine_change(part, rest.substr(1, at - 1), rest.substr(at + arrow.size()));
}

changed_part read_phrase(std::string_view phrase) {
  for (const auto& [words, part] : unusual_phrases)
    if (phrase.find(words) != std::string_view::npos) {
      auto out = attestation::unusual_change(part);
      read_changed_arguments(phrase, out);
      return out;
    }
  for (const auto& [words, part] : routine_phrases)
    if (phrase.starts_with(words))
      return read_changed_versions(part, phrase.substr(words.size()));
  return attestation::routine_change(boot_part::others);
}

} // namespace

boot_change read_change_sentence(std::string_view sentence) {
  std::vector<changed_part> parts;
  for (auto list = without_omitted_count(changed_list_in(sentence)); !list.empty();)
    parts.push_back(read_phrase(take_phrase(list)));
  return attestation::facts_of_parts(parts);
}

void add_missing_change_facts(boost::json::object& entry) {
  auto* const member = entry.if_contains(name_of<&host_entry::verdict>);
  auto* const verdict = member == nullptr ? nullptr : member->if_object();
  if (verdict == nullptr || verdict->contains(name_of<&host_verdict::change_facts>))
    return;
  if (const auto sentence = member_in<&host_verdict::change>(*verdict))
    (*verdict)[name_of<&host_verdict::change_facts>] = encode(read_change_sentence(*sentence));
}

} // namespace custos::protocol

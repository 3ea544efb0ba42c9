#include "actors/attestation/explain/command_line_change.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <vector>

namespace custos::attestation {

namespace {

/// Linux takes at most 2048 bytes of arguments on x86 and arm64.
constexpr std::size_t shown_chars_max = 2560;

constexpr std::string_view uuid_form = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
constexpr std::string_view ellipsis = "...";

bool begins_with_uuid(std::string_view text) {
  return text.size() >= uuid_form.size() &&
         std::equal(uuid_form.begin(), uuid_form.end(), text.begin(), [](char form, char c) {
           const bool is_hex =
               (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
           return form == '-' ? c == '-' : is_hex;
         });
}

struct words {
  std::vector<std::string_view> all;
  bool is_whole = true;
};

words words_of(std::string_view text, bool may_be_cut) {
  words out;
  out.is_whole = !may_be_cut || !text.ends_with(ellipsis);
  while (!text.empty()) {
    const auto end = std::min(text.find(' '), text.size());
    if (end != 0)
      out.all.push_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  if (!out.is_whole && !out.all.empty())
    out.all.pop_back();
  return out;
}

/// Behind the last word that is known of the other, nothing can be said.
std::vector<std::string_view> comparable(const words& mine, const words& other) {
  if (other.is_whole || other.all.empty())
    return mine.all;
  const auto last = std::find(mine.all.rbegin(), mine.all.rend(), other.all.back());
  return {mine.all.begin(), last.base()};
}

/// Words of `mine` that `other` lacks, each once, without UUIDs.
std::set<std::string> only_in(const words& mine, const words& other) {
  const std::set<std::string_view> known(other.all.begin(), other.all.end());
  std::set<std::string> out;
  for (const auto word : comparable(mine, other))
    if (!known.contains(word))
      out.insert(without_uuids(word));
  return out;
}

/// Returns the words that both have, in the order of `mine` and with its repetitions.
std::vector<std::string_view> shared_words(const words& mine, const words& other) {
  const std::set<std::string_view> known(other.all.begin(), other.all.end());
  auto out = mine.all;
  std::erase_if(out, [&known](std::string_view word) { return !known.contains(word); });
  return out;
}

void append_marked(std::vector<std::string>& to, const std::string& mark,
                   const std::vector<std::string>& all) {
  for (const auto& word : all)
    to.push_back(mark + word);
}

/// Returns at most `count` words, separated by spaces.
std::string first_words(const std::vector<std::string>& all, std::size_t count) {
  std::string out;
  for (std::size_t i = 0; i < std::min(count, all.size()); ++i)
    out.append(i == 0 ? "" : " ").append(all[i]);
  return out;
}

} // namespace

std::string without_uuids(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const bool is_uuid = begins_with_uuid(text);
    out.append(is_uuid ? ellipsis : text.substr(0, 1));
    text.remove_prefix(is_uuid ? uuid_form.size() : 1);
  }
  return out;
}

std::vector<std::string_view> uuids_in(std::string_view text) {
  std::vector<std::string_view> out;
  while (!text.empty()) {
    const bool is_uuid = begins_with_uuid(text);
    if (is_uuid)
      out.push_back(text.substr(0, uuid_form.size()));
    text.remove_prefix(is_uuid ? uuid_form.size() : 1);
  }
  return out;
}

change_phrase command_line_change(std::string_view before, std::string_view after) {
  const auto old = words_of(before, true);
  const auto now = words_of(after, false); // A host could hide its last word behind three dots.
  const auto gone = only_in(old, now);
  const auto come = only_in(now, old);
  std::vector<std::string> added;
  std::vector<std::string> removed;
  std::ranges::set_difference(come, gone, std::back_inserter(added));
  std::ranges::set_difference(gone, come, std::back_inserter(removed));
  std::vector<std::string> own;
  std::ranges::set_intersection(come, gone, std::back_inserter(own));
  std::vector<std::string> told;
  append_marked(told, "+", added);
  append_marked(told, "-", removed);
  // The last of two arguments wins, and the kernel ignores those after "--".
  if (old.is_whole && shared_words(old, now) != shared_words(now, old))
    told.push_back("reordered as " + without_uuids(after));
  auto fact = routine_change(boot_part::command_line);
  fact.unusual = !told.empty();
  append_marked(told, "its ", own);
  std::string out = "command line";
  std::size_t shown = 0;
  for (; shown < told.size() && out.size() + told[shown].size() < shown_chars_max; ++shown)
    out.append(shown == 0 ? ": " : " ").append(told[shown]);
  if (shown < told.size()) {
    out.append(" and ").append(std::to_string(told.size() - shown)).append(" more words");
    fact.unusual = true;
  }
  fact.after = first_words(added, shown);
  fact.before = first_words(removed, shown - std::min(shown, added.size()));
  return {std::move(fact), std::move(out)};
}

} // namespace custos::attestation

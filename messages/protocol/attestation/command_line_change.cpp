#include "messages/protocol/attestation/command_line_change.hpp"

#include "messages/protocol/attestation/change_facts.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <vector>

namespace custos::attestation {

namespace {

/// Linux takes at most 2048 bytes of arguments on x86 and arm64.
constexpr std::size_t shown_chars_max = 2560;

constexpr std::size_t reordered_chars = 13; ///< The lengths of the marks in change_words.cpp.
constexpr std::size_t own_chars = 4;
constexpr std::size_t own_words_max = 16;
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
  out.all = kernel_arguments_in(text);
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

/// Takes words while the phrase that shows them stays within its limit, and counts the others.
class shown_words {
public:
  /// Returns whether the word fits, with a mark of that length before it.
  bool takes(const std::string& word, std::size_t mark_chars) {
    chars_ += word.size() + mark_chars + 1;
    left_out_ += chars_ < shown_chars_max ? 0 : 1;
    return chars_ < shown_chars_max;
  }
  [[nodiscard]] std::uint32_t left_out() const { return left_out_; }

private:
  std::size_t chars_ = std::string_view("command line").size();
  std::uint32_t left_out_ = 0;
};

} // namespace

std::vector<std::string_view> kernel_arguments_in(std::string_view line) {
  std::vector<std::string_view> out;
  bool is_quoted = false;
  for (std::size_t start = 0, at = 0; at <= line.size(); ++at) {
    if (at < line.size() && (is_quoted || line[at] != ' ')) {
      is_quoted = is_quoted != (line[at] == '"');
      continue;
    }
    if (at > start)
      out.push_back(line.substr(start, at - start));
    start = at + 1;
  }
  return out;
}

std::string comparable_arguments(std::string_view arguments) {
  constexpr std::string_view handoff = " vt.handoff=";
  auto out = without_uuids(arguments);
  const auto at = out.find(handoff);
  const auto digit = at + handoff.size();
  if (at != std::string::npos && digit < out.size() && out[digit] >= '0' && out[digit] <= '9' &&
      (digit + 1 == out.size() || out[digit + 1] == ' '))
    out.erase(at, handoff.size() + 1);
  return out;
}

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

changed_part command_line_change(std::string_view before, std::string_view after) {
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
  auto out = routine_change(boot_part::command_line);
  shown_words shown;
  for (const auto& [all, into] : {std::pair{&added, &out.after}, std::pair{&removed, &out.before}})
    for (const auto& word : *all)
      if (shown.takes(word, 1))
        into->append(into->empty() ? "" : " ").append(word);
  // The last of two arguments wins, and the kernel ignores those after "--".
  const bool is_reordered = old.is_whole && shared_words(old, now) != shared_words(now, old);
  if (auto order = without_uuids(after); is_reordered && shown.takes(order, reordered_chars))
    out.name = std::move(order);
  for (std::size_t i = 0; i < own.size(); ++i)
    if (shown.takes(own[i], i < own_words_max ? own_chars : shown_chars_max))
      out.kept.push_back(own[i]);
  out.more = shown.left_out();
  out.unusual = !added.empty() || !removed.empty() || is_reordered || out.more != 0;
  return out;
}

} // namespace custos::attestation

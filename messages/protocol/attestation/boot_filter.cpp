#include "messages/protocol/attestation/boot_filter.hpp"

#include "adapters/http/encoding.hpp"
#include "adapters/http/query.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "messages/protocol/attestation/boot_facts.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

constexpr std::size_t condition_bytes_max = 256;
constexpr std::size_t digest_prefix_digits_min = 8;

bool is_version_digit(char c) {
  return c >= '0' && c <= '9';
}

bool is_label_letter(char c) {
  return text::lower_case(c) >= 'a' && text::lower_case(c) <= 'z';
}

result<boot_condition> read_boot_condition(std::string_view given, bool is_negated,
                                           const std::string& field) {
  const auto found = ", not \"" + text::printable(given, condition_bytes_max) + "\"";
  const auto equals = given.find('=');
  if (equals == std::string_view::npos || equals + 1 == given.size())
    return field_error(errc::invalid_argument, field,
                       "expected FACT=VALUE, such as kernel=6.1.0-18" + found);
  if (given.size() > condition_bytes_max || text::printable_ascii(given) != given)
    return field_error(errc::invalid_argument, field,
                       "expected at most 256 characters of printable ASCII" + found);
  const auto kind = given.substr(0, equals);
  if (kind != argument_kind && std::ranges::count(fact_kinds, kind, &fact_kind::kind) == 0)
    return field_error(errc::invalid_argument, field,
                       "there is no fact \"" + std::string(kind) + "\". Use argument, " +
                           text::joined(fact_kinds, ", ", &fact_kind::kind));
  auto value = given.substr(equals + 1);
  if (kind == argument_kind)
    return boot_condition{std::string(kind), std::string(value), is_negated};
  if (value.ends_with('*')) // Lists mark a claimed label so, and people copy it from there.
    value.remove_suffix(1);
  if (std::ranges::none_of(value, [](char c) { return is_version_digit(c) || is_label_letter(c); }))
    return field_error(errc::invalid_argument, field,
                       "expected words of a label, or a digest" + found);
  return boot_condition{std::string(kind), std::string(value), is_negated};
}

/// Returns whether both characters belong to one word or number.
bool continues_word(char a, char b) {
  return (is_version_digit(a) || is_label_letter(a)) && (is_version_digit(b) || is_label_letter(b));
}

/// Returns whether `at` is in the middle of a word, or of a version such as 6.6.1.
bool is_within_word(std::string_view label, std::size_t at) {
  if (at == 0 || continues_word(label[at - 1], label[at]))
    return at != 0;
  return at >= 2 && is_version_digit(label[at]) && is_version_digit(label[at - 2]) &&
         (label[at - 1] == '.' || label[at - 1] == '-');
}

/// Returns whether the label has `words`, which must be in lower case. So "6.1" is in "6.1.0-3",
/// but neither in "6.12.1" nor in "6.6.1".
bool label_has_words(std::string_view label, std::string_view words) {
  const auto same = [](char a, char b) { return text::lower_case(a) == b; };
  for (std::size_t at = 0; at + words.size() <= label.size(); ++at) {
    const auto end = at + words.size();
    if (std::ranges::equal(label.substr(at, words.size()), words, same) &&
        !is_within_word(label, at) &&
        (end == label.size() || !continues_word(label[end - 1], label[end])))
      return true;
  }
  return false;
}

/// Compares like the kernel, which ignores quotation marks, and reads '-' in a name as '_'. A name
/// without a value matches every value.
bool is_wanted_argument(std::string_view argument, std::string_view wanted) {
  bool in_name = true;
  for (const char c : argument) {
    if (c == '"')
      continue;
    if (wanted.empty())
      return in_name && c == '=';
    const char w = wanted.front();
    if (c != w && !(in_name && (c == '-' || c == '_') && (w == '-' || w == '_')))
      return false;
    in_name = in_name && c != '=';
    wanted.remove_prefix(1);
  }
  return wanted.empty();
}

bool line_has_argument(std::string_view line, std::string_view wanted) {
  const bool has_quotes = line.find('"') != std::string_view::npos;
  while (!line.empty()) {
    auto end = line.find(' ');
    while (has_quotes && end != std::string_view::npos &&
           std::ranges::count(line.substr(0, end), '"') % 2 != 0)
      end = line.find(' ', end + 1);
    if (is_wanted_argument(line.substr(0, end), wanted))
      return true;
    line.remove_prefix(end == std::string_view::npos ? line.size() : end + 1);
  }
  return false;
}

} // namespace

result<boot_filter> read_boot_filter(const std::vector<std::string>& with,
                                     const std::vector<std::string>& without,
                                     std::string_view prefix) {
  boot_filter out;
  for (const bool is_negated : {false, true}) {
    const auto field = std::string(prefix) + (is_negated ? "without" : "with");
    for (const auto& given : is_negated ? without : with) {
      if (out.size() == boot_conditions_max)
        return field_error(errc::invalid_argument, field,
                           "expected at most 8 conditions, not " +
                               std::to_string(with.size() + without.size()));
      CUSTOS_TRY(auto condition, read_boot_condition(given, is_negated, field));
      out.push_back(std::move(condition));
    }
  }
  return out;
}

result<boot_filter> boot_filter_of(const http::request& request) {
  return read_boot_filter(http::values_of(request, "with"), http::values_of(request, "without"));
}

std::string parameters_of(const boot_filter& filter) {
  std::string out;
  for (const auto& one : filter)
    out.append(one.is_negated ? "&without=" : "&with=")
        .append(http::percent_encoded(one.kind + "=" + one.value));
  return out;
}

const fact_ptr* fact_finder::find(const boot_facts& boot) {
  const auto& all = boot.facts;
  if (position_ < all.size() && all[position_]->kind == kind_)
    return &all[position_];
  for (std::size_t i = 0; i < all.size(); ++i)
    if (all[i]->kind == kind_) {
      position_ = i;
      return &all[i];
    }
  return nullptr;
}

boot_matcher::boot_matcher(const boot_filter& filter) {
  for (auto one : filter) {
    const bool is_argument = one.kind == argument_kind;
    if (is_argument)
      std::erase(one.value, '"');
    else
      one.value = text::lower_case(one.value);
    const bool may_be_digest = !is_argument && one.value.size() >= digest_prefix_digits_min &&
                               text::is_lower_hex(one.value, one.value.size());
    fact_finder finder(is_argument ? std::string_view("command-line") : one.kind);
    conditions_.push_back({std::move(one), std::move(finder), is_argument, may_be_digest});
  }
}

filter_answer boot_matcher::compare(const prepared& wanted, const boot_fact& fact) {
  const auto& value = wanted.condition.value;
  if (wanted.may_be_digest && fact.digest.starts_with(value))
    return {true};
  // A host could use the digest of other software as its label. Only a value without letters is
  // also compared with the label, because it may be a version such as 20240101.
  if (wanted.may_be_digest && !std::ranges::all_of(value, is_version_digit))
    return {false};
  if (wanted.is_argument ? line_has_argument(fact.label, value)
                         : label_has_words(fact.label, value))
    return {true, !fact.proven};
  if ((fact.label.empty() && !fact.proven) || fact.label.ends_with(text::cut_mark))
    return {};
  return {false, !fact.proven};
}

filter_answer boot_matcher::test(const boot_facts& boot) {
  filter_answer out{true};
  for (auto& wanted : conditions_) {
    const auto* const fact = wanted.finder.find(boot);
    const auto answer = fact == nullptr ? filter_answer() : compare(wanted, **fact);
    if (answer.matches == wanted.condition.is_negated)
      return {false, answer.rests_on_claim};
    if (!answer.matches)
      out.matches.reset();
    out.rests_on_claim = out.rests_on_claim || answer.rests_on_claim;
  }
  return out;
}

} // namespace custos::attestation

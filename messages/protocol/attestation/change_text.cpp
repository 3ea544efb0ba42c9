#include "messages/protocol/attestation/change_text.hpp"

namespace custos::attestation {

namespace {

constexpr std::string_view change_digest_label = " [digest ";

} // namespace

std::string join_change(const change_parts& parts) {
  return std::string(parts.description).append(change_digest_label).append(parts.digest) + "]";
}

change_parts split_change(std::string_view change) {
  constexpr auto suffix_chars = change_digest_label.size() + change_digest_digits + 1;
  if (change.size() < suffix_chars)
    return {change, {}};
  const auto suffix = change.substr(change.size() - suffix_chars);
  const auto digest = suffix.substr(change_digest_label.size(), change_digest_digits);
  if (!suffix.starts_with(change_digest_label) || !suffix.ends_with(']') ||
      digest.find_first_not_of("0123456789abcdef") != std::string_view::npos)
    return {change, {}};
  return {change.substr(0, change.size() - suffix_chars), digest};
}

change_lists lists_in(std::string_view description) {
  const auto at = description.rfind("; ");
  for (const std::string_view ending : {" is equal", " are equal"})
    if (at != std::string_view::npos && description.substr(at + 2).ends_with(ending))
      return {description.substr(0, at),
              description.substr(at + 2, description.size() - at - 2 - ending.size())};
  return {description, {}};
}

} // namespace custos::attestation

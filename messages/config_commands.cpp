#include "messages/config_commands.hpp"

#include "messages/config.hpp"

#include <algorithm>
#include <array>

namespace custos {

namespace {

/// By number.
constexpr std::array<std::string_view, 25> kind_names{
    "tpm-cas",          "endorsement-keys", "base-images",   "settings",
    "key-providers",    "principals",       "hosts",         "token-keys",
    "denials",          "data-keys",        "host-groups",   "consumer-principals",
    "cluster-version",  "host-boots",       "key-holders",   "key-revocations",
    "withdrawals",      "rekeys",           "quarantines",   "accepted-keys",
    "key-policy",       "software-sources", "software-bans", "software-allowances",
    "software-packages"};
static_assert(kind_names.size() == static_cast<std::size_t>(last_object_kind));

} // namespace

std::string_view to_string(object_kind kind) {
  const auto i = static_cast<std::size_t>(kind) - 1;
  return i < kind_names.size() ? kind_names[i] : "unknown";
}

std::optional<object_kind> object_kind_of(std::string_view text) {
  const auto found = std::find(kind_names.begin(), kind_names.end(), text);
  if (found == kind_names.end())
    return std::nullopt;
  return static_cast<object_kind>(found - kind_names.begin() + 1);
}

namespace {

bool is_plain(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool only_name_characters(std::string_view text) {
  return !text.empty() && text.size() <= object_name_bytes_max &&
         std::all_of(text.begin(), text.end(),
                     [](char c) { return is_plain(c) || c == '.' || c == '_' || c == '-'; });
}

} // namespace

bool is_object_name(std::string_view text) {
  return only_name_characters(text) && is_plain(text.front());
}

bool is_endorsement_name(std::string_view text) {
  if (text.ends_with(' ') || text.find("  ") != std::string_view::npos)
    return false;
  std::string joined(text);
  std::replace(joined.begin(), joined.end(), ' ', '-');
  return is_object_name(joined);
}

bool is_host_name(std::string_view text) {
  return only_name_characters(text) && text.front() != '.';
}

} // namespace custos

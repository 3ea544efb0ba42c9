#include "cli/declarative/access_lists.hpp"

#include "adapters/json/quoted.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>

namespace custos::declarative {

namespace bj = boost::json;

namespace {

struct access_list {
  std::string_view name;
  std::string_view subject; ///< Lists with the same subject are alternatives.
};
constexpr std::array access_list_names{
    access_list{"hosts", "host"}, access_list{"host_patterns", "host"},
    access_list{"host_groups", "host"}, access_list{"images", "image"},
    access_list{"machines", "virtual machine"}};

bool has_entries(const bj::object& provider, std::string_view name) {
  const auto* const access = provider.if_contains("access");
  const auto* const list =
      access != nullptr && access->is_object() ? access->get_object().if_contains(name) : nullptr;
  return list != nullptr && list->is_array() && !list->get_array().empty();
}

bool restricts(const bj::object& provider, std::string_view subject) {
  return std::ranges::any_of(access_list_names, [&](const access_list& list) {
    return list.subject == subject && has_entries(provider, list.name);
  });
}

void make_list_of_texts(bj::value& v) {
  if (v.is_null() || v.is_object())
    return;
  if (!v.is_array()) {
    bj::array list;
    list.push_back(v);
    v = std::move(list);
  }
  for (auto& item : v.get_array())
    if (item.is_bool() || item.is_int64())
      item = bj::string(bj::serialize(item));
}

error without_value(const std::string& pointer, std::string_view subject) {
  return field_error(errc::invalid_argument, pointer,
                     "expected at least one entry, because an empty value would admit any " +
                         std::string(subject) +
                         "; if you mean that, remove the line and use --prune --yes");
}

} // namespace

result<void> read_access_lists(bj::object& provider) {
  auto* const given = provider.if_contains("access");
  if (given != nullptr && given->is_null())
    return without_value("/access", "host");
  auto* const access = given == nullptr ? nullptr : given->if_object();
  if (access == nullptr)
    return {};
  for (const auto& list : access_list_names)
    if (auto* const value = access->if_contains(list.name); value != nullptr)
      make_list_of_texts(*value);
  for (const auto& list : access_list_names) {
    const auto* const value = access->if_contains(list.name);
    if (value != nullptr && value->is_null() && !restricts(provider, list.subject))
      return without_value("/access/" + std::string(list.name), list.subject);
  }
  auto* const claims = access->if_contains("claims");
  if (claims != nullptr && claims->is_null())
    return without_value("/access/claims", "claims");
  if (claims != nullptr && claims->is_object())
    for (auto& claim : claims->get_object()) {
      if (claim.value().is_null())
        return without_value("/access/claims/" + json::pointer_step(claim.key()), "value");
      make_list_of_texts(claim.value());
    }
  return {};
}

} // namespace custos::declarative

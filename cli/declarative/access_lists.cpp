#include "cli/declarative/access_lists.hpp"

#include "adapters/json/quoted.hpp"

#include <algorithm>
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

/// Returns whether the list has entries now, and nothing will restrict its subject afterwards.
bool is_lifted(const access_list& list, const bj::object& now, const bj::object& wanted) {
  return has_entries(now, list.name) && !restricts(wanted, list.subject);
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

result<std::set<std::string>> read_access_lists(bj::object& provider) {
  std::set<std::string> empty;
  auto* const given = provider.if_contains("access");
  if (given != nullptr && given->is_null())
    return without_value("/access", "host");
  auto* const access = given == nullptr ? nullptr : given->if_object();
  if (access == nullptr)
    return empty;
  for (const auto& list : access_list_names)
    if (auto* const value = access->if_contains(list.name); value != nullptr)
      make_list_of_texts(*value);
  for (const auto& list : access_list_names) {
    const auto* const value = access->if_contains(list.name);
    if (value != nullptr && value->is_null() && !restricts(provider, list.subject))
      return without_value("/access/" + std::string(list.name), list.subject);
    if (value != nullptr && value->is_array() && value->get_array().empty())
      empty.emplace(list.name);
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
  return empty;
}

result<void> check_empty_lists(const configuration& wanted, const configuration& present) {
  for (const auto& [key, names] : wanted.empty_lists) {
    const auto now = present.objects.find(key);
    for (const auto& list : access_list_names)
      if (now != present.objects.end() && names.contains(std::string(list.name)) &&
          is_lifted(list, now->second, wanted.objects.at(key)))
        return field_error(errc::invalid_argument, to_string(key),
                           "access." + std::string(list.name) + ": [] would admit any " +
                               std::string(list.subject) + "; if you mean that, add --yes");
  }
  return {};
}

std::vector<std::string> lifted_restrictions(const plan& all, const configuration& present) {
  std::vector<std::string> out;
  for (const auto& one : all.steps) {
    if (one.what != action::change || one.key.kind != part::key_provider)
      continue;
    std::string_view reported;
    for (const auto& list : access_list_names)
      if (list.subject != reported && is_lifted(list, present.objects.at(one.key), one.wanted)) {
        reported = list.subject;
        out.push_back(to_string(one.key) + " will admit any " + std::string(list.subject) +
                      " that its other rules allow, because access." + std::string(list.name) +
                      " becomes empty");
      }
  }
  return out;
}

} // namespace custos::declarative

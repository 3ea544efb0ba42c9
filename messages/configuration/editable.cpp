#include "messages/configuration/editable.hpp"

#include "adapters/json/member.hpp"
#include "messages/configuration/tolerant_codec.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

namespace custos::cluster::codec {

namespace {

bj::value with_difference(const bj::value& stored, const bj::value& before, const bj::value& after);

void apply_to_members(bj::object& stored, const bj::object& before, const bj::object& after) {
  for (const auto& member : before)
    if (!after.contains(member.key()))
      stored.erase(member.key());
  for (const auto& member : after)
    if (const auto& was = json::value_of(before, member.key()); was != member.value()) {
      auto changed = with_difference(json::value_of(stored, member.key()), was, member.value());
      stored[member.key()] = std::move(changed);
    }
}

/// Returns what identifies an element across an edit. For an object that is its first member, such
/// as the id of a key or the number of a PCR.
std::string identity_of_element(const bj::value& element) {
  const auto& object = json::object_in(element);
  return bj::serialize(object.empty() ? element : object.begin()->value());
}

using element_origins = std::vector<std::optional<std::size_t>>;

/// Gives each element of `after` that has no origin yet an unused one of `before` with its `key`.
void match_elements(const bj::array& before, const bj::array& after, element_origins& origins,
                    std::string (*key)(const bj::value&)) {
  std::vector<bool> is_used(before.size());
  for (const auto& origin : origins)
    if (origin)
      is_used[*origin] = true;
  std::multimap<std::string, std::size_t> unused;
  for (std::size_t i = 0; i < before.size(); ++i)
    if (!is_used[i])
      unused.emplace(key(before[i]), i);
  for (std::size_t i = 0; i < after.size(); ++i) {
    const auto [first, last] = unused.equal_range(key(after[i]));
    if (!origins[i] && first != last) {
      origins[i] = first->second;
      unused.erase(first);
    }
  }
}

/// The reader makes one element for each stored one, so `stored` and `before` correspond by index.
bj::array with_changed_elements(const bj::array& stored, const bj::array& before,
                                const bj::array& after) {
  // A list that the reader has merely reordered holds nothing that the struct lacks.
  if (stored.size() != before.size() || std::ranges::is_permutation(stored, before))
    return after;
  element_origins origins(after.size());
  match_elements(before, after, origins, json::canonical);
  match_elements(before, after, origins, identity_of_element);
  bj::array out;
  for (std::size_t i = 0; i < after.size(); ++i) {
    const auto origin = origins[i];
    out.push_back(origin ? with_difference(stored[*origin], before[*origin], after[i]) : after[i]);
  }
  return out;
}

bj::value with_difference(const bj::value& stored, const bj::value& before,
                          const bj::value& after) {
  if (before == after)
    return stored;
  if (before.is_object() && after.is_object()) {
    auto out = json::object_in(stored);
    apply_to_members(out, before.get_object(), after.get_object());
    return out;
  }
  if (stored.is_array() && before.is_array() && after.is_array())
    return with_changed_elements(stored.get_array(), before.get_array(), after.get_array());
  return after;
}

/// Erases the member at a JSON pointer. Returns false if no object has such a member.
bool erase_member_at(bj::value& document, std::string_view pointer) {
  const auto last = pointer.rfind('/');
  if (last == std::string_view::npos)
    return false;
  boost::system::error_code missing;
  auto* const parent = document.find_pointer(pointer.substr(0, last), missing);
  return parent != nullptr && parent->is_object() &&
         parent->get_object().erase(pointer.substr(last + 1)) != 0;
}

} // namespace

void apply_difference(bj::object& document, const bj::object& before, const bj::object& after,
                      const bj::object& omitted) {
  apply_to_members(document, before, after);
  for (const auto& member : omitted)
    if (json::value_of(after, member.key()) == member.value() &&
        json::value_of(before, member.key()) != member.value() &&
        json::object_of(document, member.key()).empty())
      document.erase(member.key());
}

void read_without_refused_members(bj::value document,
                                  const std::function<result<void>(json::object&)>& read) {
  for (;;) {
    auto strict = json::reader_of(document);
    if (!strict)
      return;
    const auto outcome = read(*strict);
    if (outcome || !erase_member_at(document, outcome.failure().field))
      return;
  }
}

} // namespace custos::cluster::codec

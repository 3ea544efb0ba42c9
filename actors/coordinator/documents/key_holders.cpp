#include "actors/coordinator/documents/key_holders.hpp"

#include "adapters/json/member.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <set>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

std::set<std::string> received_owners(const bj::object& document) {
  std::set<std::string> out;
  if (const auto* const list = document.if_contains("received");
      list != nullptr && list->is_array())
    for (const auto& owner : list->get_array())
      if (owner.is_string())
        out.emplace(owner.get_string());
  return out;
}

void raise_member(bj::object& document, std::string_view name, std::int64_t value) {
  const auto raised = std::max(json::number_of(document, name), value);
  document[name] = raised;
}

} // namespace

result<given_keys> keys_held_by(const key_owner& giver, const bj::object& document) {
  const auto last =
      std::max<std::int64_t>(json::number_of(document, "generation"), giver.generation);
  const auto first = json::number_of(document, "first_generation");
  if (last >= UINT16_MAX || last - first >= std::int64_t{received_owners_max})
    return field_error(errc::too_large, "/from",
                       "the generation is " + std::to_string(last) +
                           ", and one host can give at "
                           "most " +
                           std::to_string(received_owners_max) + " generations of keys");
  auto owners = received_owners(document);
  for (auto generation = first; generation <= last; ++generation)
    owners.insert(
        to_string(key_owner{owner_kind::host, giver.id, static_cast<std::uint16_t>(generation)}));
  return given_keys{{owners.begin(), owners.end()}, static_cast<std::uint16_t>(last)};
}

result<void> receive_keys(bj::object& receiver, const given_keys& keys) {
  auto owners = received_owners(receiver);
  owners.insert(keys.owners.begin(), keys.owners.end());
  if (owners.size() > received_owners_max)
    return field_error(errc::too_large, "host",
                       "the host would have the keys of " + std::to_string(owners.size()) +
                           " owners, and the limit is " + std::to_string(received_owners_max) +
                           ": take some back with `custos host give-keys --undo`");
  receiver["received"] = bj::array(owners.begin(), owners.end());
  return {};
}

void finish_giving(bj::object& giver, const given_keys& keys, bool move) {
  raise_member(giver, "generation", keys.last_generation + 1);
  if (!move)
    return;
  raise_member(giver, "first_generation", keys.last_generation + 1);
  drop_keys(giver, keys);
}

given_keys keys_received_from(const owner_id& giver_id, const bj::object& giver,
                              const bj::object& receiver) {
  const auto passed_on = received_owners(giver);
  given_keys out;
  for (const auto& owner : received_owners(receiver))
    if (owner.starts_with(to_hex(giver_id)) || passed_on.contains(owner))
      out.owners.push_back(owner);
  return out;
}

void drop_keys(bj::object& receiver, const given_keys& keys) {
  auto owners = received_owners(receiver);
  for (const auto& owner : keys.owners)
    owners.erase(owner);
  receiver["received"] = bj::array(owners.begin(), owners.end());
}

} // namespace custos::coordinator

#include "actors/coordinator/people/key_list_calls.hpp"

#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/people/credentials.hpp"
#include "actors/coordinator/servers/coordinator_group.hpp"
#include "adapters/json/json.hpp"

#include <algorithm>
#include <set>

namespace custos::coordinator {

namespace {

/// Returns what the list lacks about the keys of the group's coordinators.
std::vector<accepted_key> unlisted_group_keys(const rooms& in, const protocol::key_list& list) {
  std::vector<accepted_key> out;
  const auto& owner = in.own->connection_name;
  // A rekey has listed every valid key, but the group shows the former ones until each coordinator
  // has restarted.
  const bool may_lack_keys =
      !list.policy.closed &&
      !std::ranges::contains(list.keys, protocol::rekey_key_maker, &accepted_key::by);
  for (const auto& one :
       in.group == nullptr ? group_status().coordinators : in.group->status().coordinators) {
    const auto name = protocol::accepted_key_name(owner, one.key_id);
    const auto found = std::ranges::find(list.keys, name, &accepted_key::name);
    const bool is_listed = found != list.keys.end();
    if (!one.key_id.empty() && is_object_name(one.name) &&
        (is_listed ? found->server != one.name : may_lack_keys))
      out.push_back({.name = name,
                     .owner = owner,
                     .key_id = one.key_id,
                     .generation = -1,
                     .used = is_listed ? 0 : in.now(),
                     .server = one.name});
  }
  return out;
}

bool is_withdrawn_here(const rooms& in, const accepted_key& key) {
  return in.access.certified && protocol::is_withdrawn(key, *in.access.certified->principals());
}

} // namespace

async<protocol::key_list> ask_for_key_list(const rooms& in, std::string cluster, http::call call) {
  CUSTOS_CO_TRY(const auto nodes, in.authorities.nodes_of(cluster));
  const bool only_reads = call.method == "GET";
  const auto request = in.access.keys->next_request();
  const auto answer = co_await nodes.ask_object(std::move(call));
  if (!answer && only_reads && answer.failure().code == errc::not_found) {
    // One node of an earlier release must not open a list that the others have closed.
    if (const auto known = in.access.keys->list_of(cluster); known && known->is_kept)
      co_return answer.failure();
  } else {
    CUSTOS_CO_CHECK(answer);
  }
  const auto list = answer ? protocol::decode<protocol::key_list>(*answer) : protocol::key_list();
  // A change is answered with a list that is newer than that of any request before the answer.
  const auto number = only_reads ? request : in.access.keys->next_request();
  const auto adopt = [&] { return in.access.keys->adopt(cluster, number, list, in.now()); };
  CUSTOS_CO_CHECK(co_await hand_to_actor(in, adopt));
  co_return list;
}

async<protocol::key_list> exchange_key_list(const rooms& in, std::string cluster,
                                            std::vector<accepted_key> more) {
  http::call get("GET", protocol::key_list_path);
  CUSTOS_CO_TRY(auto list, co_await ask_for_key_list(in, cluster, std::move(get)));
  if (!list.is_kept)
    co_return list;
  std::ranges::move(unlisted_group_keys(in, list), std::back_inserter(more));
  for (auto& use : in.access.keys->unreported_uses(cluster))
    if (!is_withdrawn_here(in, use))
      more.push_back(std::move(use));
  for (std::size_t first = 0; first < more.size(); first += protocol::key_uses_max) {
    const auto part =
        std::span(more).subspan(first, std::min(protocol::key_uses_max, more.size() - first));
    const protocol::key_uses report{{part.begin(), part.end()}};
    http::call post("POST", protocol::key_uses_path,
                    boost::json::serialize(protocol::encode(report)));
    CUSTOS_CO_TRY(list, co_await ask_for_key_list(in, cluster, std::move(post)));
  }
  co_return list;
}

async<> read_key_lists(const rooms& in) {
  result<void> out;
  for (const auto& cluster : in.authorities.ids()) {
    http::call get("GET", protocol::key_list_path);
    if (const auto list = co_await ask_for_key_list(in, cluster, std::move(get)); !list)
      out = list.failure();
  }
  co_return out;
}

later<std::set<std::string>> follow_key_lists(const rooms& in) {
  const auto clusters = in.authorities.ids();
  [[maybe_unused]] const auto kept = in.access.keys->keep_only(clusters);
  std::set<std::string> owners;
  for (const auto& cluster : clusters)
    if (const auto list = co_await exchange_key_list(in, cluster))
      for (const auto& key : list->keys)
        if (is_withdrawn_here(in, key))
          owners.insert(key.owner);
  co_return owners;
}

std::vector<accepted_key> current_keys(const rooms& in, const std::string& cluster) {
  auto out = in.access.keys->list_of(cluster).value_or(protocol::key_list()).keys;
  std::erase_if(out, [&in](const accepted_key& key) { return is_withdrawn_here(in, key); });
  return out;
}

std::vector<accepted_key> stray_coordinator_keys(const rooms& in, const std::string& cluster) {
  if (in.group == nullptr)
    return {};
  const auto group = in.group->status().coordinators;
  auto out = current_keys(in, cluster);
  std::erase_if(out, [&](const accepted_key& key) {
    return key.owner != in.own->connection_name || key.server.empty() ||
           std::ranges::any_of(group, [&key](const group_coordinator& one) {
             return one.key_id == key.key_id || (one.key_id.empty() && one.name == key.server);
           });
  });
  return out;
}

bool requires_code(const rooms& in) {
  return in.known->recovery().requires_code || in.access.keys->requires_code();
}

std::string short_key_id(const accepted_key& key) {
  constexpr std::size_t typed_digits = 12;
  return key.key_id.substr(0, typed_digits);
}

std::string outliving_key_warning(const accepted_key& key) {
  return key.by + " made a key for " + key.owner + " on " + timestamp(key.since) +
         ", which still works. If it is in the wrong hands, run `" + removal_command(key) + "`";
}

bool may_be_login_of_init(const accepted_key& key) {
  constexpr std::string_view owner_in_earlier_releases = "admin";
  return key.server.empty() && key.by.empty() && key.owner == owner_in_earlier_releases;
}

std::string stored_login_warning(const accepted_key& key) {
  return "a login of " + key.owner +
         " from an earlier release still works, and `custos init` stored one on the first server. "
         "If that server is gone, log in with another key and run `" +
         removal_command(key) + "`";
}

std::string removal_command(const accepted_key& key) {
  return "custos admin remove " + key.owner + " --key-id " + short_key_id(key);
}

} // namespace custos::coordinator

#include "actors/coordinator/people/key_list_closing.hpp"

#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/people/key_list_calls.hpp"
#include "actors/coordinator/servers/coordinator_group.hpp"
#include "adapters/text/characters.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace {

constexpr std::int64_t open_key_list_s = open_key_list_days * 24 * 3600;

/// Returns whether every coordinator and at least one administrator have a key on the list.
bool lists_needed_keys(const rooms& in, const std::string& cluster, const key_policy& policy) {
  const auto keys = current_keys(in, cluster);
  const auto& own = in.own->connection_name;
  const auto is_listed = [&](const group_coordinator& one) {
    return std::ranges::contains(keys, protocol::accepted_key_name(own, one.key_id),
                                 &accepted_key::name);
  };
  const auto administrates = [&](const accepted_key& key) {
    return key.owner != own && !protocol::has_lapsed(key, policy, in.now()) &&
           in.access.certified->role_of(key.owner) == trusted_admin_role;
  };
  return (in.group == nullptr || std::ranges::all_of(in.group->status().coordinators, is_listed)) &&
         std::ranges::any_of(keys, administrates);
}

bool is_due_to_close(const rooms& in, const std::string& cluster, const protocol::key_list& list) {
  const auto due = schedule_closing(in, cluster, list);
  return due && *due != 0 && *due <= in.now() && lists_needed_keys(in, cluster, list.policy);
}

async<> close_key_list_if_due(const rooms& in, const std::string& cluster) {
  if (const auto copy = in.access.keys->list_of(cluster);
      !copy || !is_due_to_close(in, cluster, *copy))
    co_return result<void>();
  // The nodes must first get the uses that only this coordinator has seen.
  CUSTOS_CO_TRY(const auto current, co_await exchange_key_list(in, cluster));
  if (!is_due_to_close(in, cluster, current))
    co_return result<void>();
  const protocol::key_policy_change closing{.closed = true};
  http::call put("PUT", protocol::key_list_path, boost::json::serialize(protocol::encode(closing)));
  CUSTOS_CO_TRY(const auto closed, co_await ask_for_key_list(in, cluster, std::move(put)));
  CUSTOS_CO_CHECK(schedule_closing(in, cluster, closed));
  co_return result<void>();
}

} // namespace

result<std::int64_t> schedule_closing(const rooms& in, const std::string& cluster,
                                      const protocol::key_list& list) {
  // This store is in no backup, so a restored list collects keys for the whole period again.
  const auto store = history_store(in);
  if (!store)
    return 0;
  const auto key = "key-list-closes/" + cluster;
  CUSTOS_TRY(const auto stored, store->get(key));
  const std::int64_t due = stored ? text::number_of<std::int64_t>(as_text(*stored)).value_or(0) : 0;
  const auto latest = in.now() + open_key_list_s; // The clock may once have been far ahead.
  std::int64_t next = 0;
  if (list.is_kept && !list.policy.closed)
    next = due == 0 ? latest : std::min(due, latest);
  if (next == due)
    return due;
  rocksdb::write_batch batch;
  if (next == 0)
    batch.erase(key);
  else
    batch.put(key, std::to_string(next));
  CUSTOS_CHECK(store->write(batch));
  return next;
}

later<void> close_due_key_lists(const rooms& in) {
  for (const auto& cluster : in.authorities.ids()) {
    [[maybe_unused]] const auto closed = co_await close_key_list_if_due(in, cluster);
  }
}

} // namespace custos::coordinator

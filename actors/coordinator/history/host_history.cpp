#include "actors/coordinator/history/host_history.hpp"

#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/history/backup_times.hpp"
#include "adapters/json/member.hpp"

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::int64_t host_samples_max = history_hours_max * 3600 / history_step_s;
constexpr std::int64_t host_points_max = 288;
/// A listing with a maximum age does not start to poll the hosts.
constexpr std::int64_t sampled_listing_age_s = 1;
constexpr std::string_view host_sample_prefix = "host-states/";

std::string host_sample_key(std::int64_t at) {
  return std::string(host_sample_prefix) + std::to_string(at / history_step_s % host_samples_max);
}

bj::object host_sample_of(const host_listing& listing) {
  std::map<std::string_view, std::uint64_t> counts;
  for (const auto& host : listing.hosts)
    ++counts[host.state];
  bj::object states;
  for (const auto& [state, count] : counts)
    states[state] = count;
  return {
      {"at", listing.as_of}, {"states", std::move(states)}, {"complete", listing.missing.empty()}};
}

bj::object stored_host_sample(byte_view value) {
  return json::parsed_object(as_text(value)).value_or(bj::object());
}

async<> store_host_sample(const rooms& in, std::shared_ptr<rocksdb::kv_store> store) {
  const auto now = in.now();
  const auto read = [&] { return store->get(host_sample_key(now)); };
  CUSTOS_CO_TRY(const auto stored, co_await hand_to_actor(in, read));
  const auto stored_at = stored ? json::number_of(stored_host_sample(*stored), "at") : 0;
  if (stored_at / history_step_s == now / history_step_s)
    co_return result<void>();
  const std::chrono::milliseconds as_configured(0);
  const auto listing = co_await in.hosts.listing(sampled_listing_age_s, as_configured);
  if (listing->hosts.empty())
    co_return result<void>();
  const http::call status("GET", "/cluster/v1/status");
  for (const auto& cluster : in.authorities.ids()) {
    const auto statuses = co_await in.calls.all(nullptr, in.known->members(cluster), status);
    remember_backup_time(in, statuses);
  }
  rocksdb::write_batch batch;
  batch.put(host_sample_key(listing->as_of), bj::serialize(host_sample_of(*listing)));
  const auto write = [&] { return store->write(batch, rocksdb::durability::buffered); };
  co_return co_await hand_to_actor(in, write);
}

} // namespace

later<void> sample_host_states(const rooms& in) {
  auto store = history_store(in);
  if (!store || in.known->clusters().empty())
    co_return;
  const auto stored = co_await store_host_sample(in, std::move(store));
  if (!stored)
    in.audit(audit_record{"coordinator", "", "custos:History.sample", "", "", ""}.ended(stored));
}

async<bj::object> host_series(const rooms& in, std::int64_t from,
                              std::chrono::milliseconds patience) {
  const auto listing = co_await in.hosts.listing(sampled_listing_age_s, patience);
  const auto samples = (listing->as_of - from) / history_step_s;
  const auto step_s =
      history_step_s * std::max<std::int64_t>(1, (samples + host_points_max - 1) / host_points_max);
  std::map<std::int64_t, bj::object> newest; // by step
  if (const auto store = history_store(in)) {
    const auto read = [&] { return store->scan(host_sample_prefix); };
    CUSTOS_CO_TRY(const auto entries, co_await ask_actor(in, read));
    for (const auto& entry : entries) {
      auto sample = stored_host_sample(entry.value);
      const auto at = json::number_of(sample, "at");
      if (at >= from && at < listing->as_of && at > json::number_of(newest[at / step_s], "at"))
        newest[at / step_s] = std::move(sample);
    }
  }
  bj::array points;
  for (auto& one : newest)
    points.push_back(std::move(one.second));
  points.push_back(host_sample_of(*listing));
  bj::object out;
  out["step_s"] = step_s;
  out["points"] = std::move(points);
  co_return out;
}

} // namespace custos::coordinator

#include "actors/coordinator/keys/unowned_keys.hpp"

#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/hosts/judged_hosts.hpp"
#include "actors/coordinator/inventory/member_documents.hpp"
#include "actors/coordinator/keys/key_handover.hpp"
#include "actors/coordinator/keys/key_listing.hpp"
#include "adapters/json/member.hpp"
#include "messages/protocol/host_report.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <set>

namespace custos::coordinator {

namespace {

constexpr std::int64_t unowned_quiet_s = std::int64_t{30} * 86400;
constexpr const char* owners_step = "owners";
constexpr const char* refusal_step = "refusal";

/// The stored time since which nothing has been seen to depend on a provider's current setting.
struct quiet_time {
  std::string step;
  std::int64_t since = 0;
};
BOOST_DESCRIBE_STRUCT(quiet_time, (), (step, since))

/// Returns the step that comes next, or an empty text if the provider needs none.
std::string next_step_for(const owner_rule& owners) {
  if (owners.new_keys.empty())
    return owners_step;
  return owners.new_keys == "shared" || owners.refuse_unowned ? "" : refusal_step;
}

/// Returns whether the register has a key that the step could take from a host. An owner harms only
/// hosts that share a key, because the first to rewrap it claims it.
bool has_dependent_entry(const key_listing& listed, const std::string& step) {
  std::set<std::string> ids;
  return std::ranges::any_of(listed.entries, [&](const boost::json::value& item) {
    const auto entry = protocol::decode<protocol::key_row>(json::object_in(item));
    if (!entry.owner_id.empty() || entry.given_up || entry.revoked)
      return false;
    return step == refusal_step || (entry.kind != "vm" && !ids.insert(entry.id).second);
  });
}

/// Returns whether the host has reported all its keys, and the step takes none of them.
bool is_host_ready(const boost::json::object& answer, const std::string& provider,
                   const std::string& step) {
  const auto& status = json::object_of(answer, protocol::name_of<&protocol::member_status::status>);
  const auto report = protocol::decode<protocol::host_report>(status);
  const auto keys = report.held_keys.value_or(std::vector<protocol::held_key>());
  return report.state == "attested" && report.unreadable_key_files.value_or(0) == 0 &&
         keys.size() < protocol::reported_volumes_max &&
         (step != refusal_step || std::ranges::none_of(keys, [&provider](const auto& key) {
            return key.provider == provider && key.owner.empty();
          }));
}

/// The register knows only the keys that have been used. So every host must have been running since
/// `since`, and every member must report now that it has no other key that depends on the setting.
later<bool> are_all_hosts_ready(const rooms& in, cluster_nodes nodes, std::string provider,
                                quiet_time quiet) {
  const auto verdicts = co_await all_judged_hosts(nodes);
  const auto was_away = [&quiet](const gateway::standing_row& host) {
    return !host.removed && host.last_attested != 0 && host.last_attested < quiet.since;
  };
  if (!verdicts.missing.empty() || std::ranges::any_of(verdicts.hosts, was_away))
    co_return false;
  for (const auto& cluster : in.known->clusters()) {
    if (cluster.type != cluster_type::trusted)
      continue;
    http::call get("GET", "/host/v1/status");
    const auto answers =
        co_await in.calls.all(nullptr, in.known->members(cluster.id), std::move(get));
    const auto statuses = statuses_of(cluster_type::trusted, answers,
                                      [](const std::string&) { return std::int64_t{0}; });
    for (const auto& [host, answer] : statuses)
      if (!is_host_ready(json::object_in(answer), provider, quiet.step))
        co_return false;
  }
  co_return true;
}

async<> take_step(const rooms& in, cluster_nodes nodes, std::string provider, std::string step) {
  const auto change = [&step](cluster::editable<key_provider>& edited) -> result<void> {
    if (next_step_for(edited->owners) != step)
      return make_error(errc::invalid_argument, "its owners were changed meanwhile");
    if (step == owners_step)
      edited->owners.new_keys = "host";
    else
      edited->owners.refuse_unowned = true;
    return {};
  };
  // Without a task, the guard refuses the change unless it is known to affect no host.
  auto changed = co_await edit_stored<key_provider>(nodes, provider, change);
  if (!changed && changed.failure().check == protocol::unconfirmed_check)
    co_return changed;
  audit_record record;
  record.actor = "coordinator";
  record.action = "custos.kms:Providers.close-unowned";
  record.object = nodes.all().front().cluster + "/" + provider;
  record.detail =
      step == owners_step ? "new keys belong to their host" : "keys without an owner are refused";
  in.audit(record.ended(changed));
  co_return changed;
}

/// Returns the provider's new quiet time, which has no step if it must begin again.
later<quiet_time> follow_provider(const rooms& in, cluster_nodes nodes, std::string provider,
                                  std::string step, quiet_time quiet) {
  const auto now = in.now();
  if (quiet.step != step || quiet.since > now)
    quiet = {step, now};
  keyprovider::register_query filter;
  filter.provider = provider;
  const auto listed = co_await all_key_entries(nodes, filter);
  if (listed && has_dependent_entry(*listed, step))
    co_return quiet_time();
  if (!listed || !listed->warnings.empty() || now - quiet.since < unowned_quiet_s)
    co_return quiet;
  const bool is_ready = co_await are_all_hosts_ready(in, nodes, provider, quiet);
  if (!is_ready)
    co_return quiet;
  const auto taken = co_await take_step(in, nodes, provider, step);
  co_return taken ? quiet_time() : quiet;
}

async<> follow_providers(const rooms& in, std::string cluster) {
  const auto store = history_store(in);
  if (!store)
    co_return result<void>();
  CUSTOS_CO_TRY(const auto nodes, in.authorities.nodes_of(cluster));
  CUSTOS_CO_TRY(const bool has_owners, co_await supports_owners(nodes));
  if (!has_owners)
    co_return result<void>();
  CUSTOS_CO_TRY(const auto providers, co_await nodes.read_all("key-providers"));
  const auto key = "unowned-keys/" + cluster;
  CUSTOS_CO_TRY(const auto stored, store->get(key));
  const auto before =
      json::parsed_object(as_text(stored.value_or(bytes()))).value_or(boost::json::object());
  boost::json::object after;
  for (const auto& one : providers.objects) {
    const auto step = next_step_for(decode_stored<key_provider>(one.document).owners);
    if (step.empty())
      continue;
    const auto earlier = protocol::decode<quiet_time>(json::object_of(before, one.name));
    const auto quiet = co_await follow_provider(in, nodes, one.name, step, earlier);
    if (!quiet.step.empty())
      after[one.name] = protocol::encode(quiet);
  }
  if (after == before)
    co_return result<void>();
  rocksdb::write_batch batch;
  batch.put(key, boost::json::serialize(after));
  co_return store->write(batch);
}

} // namespace

later<void> close_unowned_keys(const rooms& in, std::string cluster) {
  [[maybe_unused]] const auto followed = co_await follow_providers(in, std::move(cluster));
}

} // namespace custos::coordinator

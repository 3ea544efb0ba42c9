#include "actors/gateway/key_uses.hpp"

#include "actors/audit/config_change.hpp"
#include "adapters/async/scope.hpp"
#include "messages/protocol/key_list.hpp"

namespace custos::gateway {

namespace {

constexpr unsigned key_use_attempts_max = 5;
/// A use that could not be stored is tried again at the first call after this time.
constexpr std::int64_t key_use_pause_s = 20;

/// Makes one attempt of store_key_uses(), which fails if an entry has changed meanwhile.
async<> store_key_uses_once(const node_ports& ports, const std::vector<accepted_key>& uses) {
  const auto config = ports.config->load();
  std::map<std::string, protocol::config_write> writes;
  std::vector<accepted_key> collected;
  for (const auto& use : uses) {
    const auto after = protocol::after_use(use, *config);
    if (!after)
      continue;
    const auto found = config->accepted_keys.find(use.name);
    const auto* const before =
        found == config->accepted_keys.end() ? nullptr : found.shared().get();
    if (writes.emplace(use.name, key_list_write(ports, before, *after)).second && before == nullptr)
      collected.push_back(*after);
  }
  if (writes.empty())
    co_return result<void>();
  protocol::config_writes all;
  for (auto& [name, write] : writes)
    all.push_back(std::move(write));
  if (!collected.empty()) { // The list must still be open.
    const auto policy = protocol::key_policy_of(*config);
    all.push_back(key_list_write(ports, config->key_policies.empty() ? nullptr : &policy, policy));
  }
  CUSTOS_CO_CHECK(co_await commit_key_list(ports, std::move(all)));
  for (const auto& key : collected) {
    audit_record record{"cluster", "", "cluster.collect_key", key.owner, "ok", ""};
    record.detail =
        audit::record_details().add("key_id", nullptr, boost::json::string(key.key_id)).text();
    ports.audit(std::move(record));
  }
  co_return result<void>();
}

/// The caller has its answer already. If this fails, a later call of the same key tries again.
later<void> store_in_background(const node_ports& ports, std::vector<accepted_key> uses) {
  [[maybe_unused]] const auto stored = co_await store_key_uses(ports, std::move(uses));
}

} // namespace

async<> commit_key_list(const node_ports& ports, protocol::config_writes writes) {
  auto command = writes.front().command();
  command.action = config_action::batch;
  command.document = protocol::encode_batch(writes);
  command.actor = "cluster";
  CUSTOS_CO_CHECK(co_await ports.call<config_applied>(std::move(command)));
  co_return result<void>();
}

async<> store_key_uses(const node_ports& ports, std::vector<accepted_key> uses) {
  for (unsigned attempt = 1;; ++attempt) {
    auto stored = co_await store_key_uses_once(ports, uses);
    if (stored || stored.failure().code != errc::revision_conflict ||
        attempt == key_use_attempts_max)
      co_return stored;
  }
}

void key_use_notes::note(const node_ports& ports, const crypto::certificate& peer) {
  const auto config = ports.config->load();
  if (config->version.number < protocol::cluster_version_key_lists)
    return;
  auto use = protocol::entry_for(peer);
  use.used = ports.now();
  if (!is_object_name(use.owner) || !protocol::after_use(use, *config))
    return;
  {
    const std::lock_guard guard(mutex_);
    std::erase_if(attempts_, [&use](const auto& one) {
      return std::abs(use.used - one.second) >= key_use_pause_s;
    });
    if (!attempts_.emplace(use.name, use.used).second)
      return;
  }
  start_unguarded(store_in_background(ports, {use}));
}

} // namespace custos::gateway

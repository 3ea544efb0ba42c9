#include "actors/coordinator/hosts/host_changes.hpp"

#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/changes/guard.hpp"
#include "actors/coordinator/ports.hpp"
#include "adapters/json/json.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "messages/host_identity.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

std::string forgotten_binding_key(const cluster_nodes& nodes, const std::string& host) {
  return "forgotten-binding/" + nodes.all().front().cluster + "/" + host;
}

} // namespace

async<> keep_forgotten_binding(const cluster_nodes& nodes, std::string host,
                               boost::json::object binding) {
  const auto store = history_store(nodes.calls().ports());
  if (!store)
    co_return result<void>();
  rocksdb::write_batch batch;
  if (binding.empty())
    batch.erase(forgotten_binding_key(nodes, host));
  else
    batch.put(forgotten_binding_key(nodes, host), boost::json::serialize(binding));
  co_return store->write(batch);
}

async<host_objects> read_host_objects(const cluster_nodes& nodes, std::string host) {
  host_objects out{host};
  CUSTOS_CO_TRY(out.binding, co_await nodes.read_if_there("hosts", host));
  CUSTOS_CO_TRY(out.boots, co_await nodes.read_if_there("host-boots", host));
  CUSTOS_CO_TRY(out.keeps_decisions, co_await nodes.has_version(cluster_version_boot_facts));
  out.has_identities = out.keeps_decisions;
  if (!out.has_identities) {
    CUSTOS_CO_TRY(out.has_identities, co_await nodes.has_version(cluster_version_identities));
  }
  if (out.has_identities) {
    CUSTOS_CO_TRY(out.quarantine, co_await nodes.read_if_there("quarantines", host));
  }
  if (const auto store = history_store(nodes.calls().ports()); store && out.binding.empty()) {
    CUSTOS_CO_TRY(const auto kept, store->get(forgotten_binding_key(nodes, host)));
    out.forgotten =
        json::parsed_object(as_text(kept.value_or(bytes()))).value_or(boost::json::object());
  }
  if (const auto key = out.last_tpm(); !key.empty()) {
    CUSTOS_CO_TRY(const auto listed,
                  co_await nodes.read_if_there("endorsement-keys", vouched_key_name(key)));
    out.vouched_key = listed.empty() ? "" : vouched_key_name(key);
  }
  co_return out;
}

async<host_rules> read_host_rules(const cluster_nodes& nodes) {
  static constexpr std::array kinds{object_kind::host_group, object_kind::key_provider};
  host_rules out;
  for (const auto kind : kinds) {
    CUSTOS_CO_TRY(const auto all, co_await nodes.read_all(std::string(to_string(kind))));
    for (const auto& one : all.objects)
      out.push_back(
          {kind, one.name, json::parsed_object(one.document).value_or(boost::json::object())});
  }
  co_return out;
}

async<target_outcomes> forget_host(const cluster_nodes& nodes, std::string host) {
  const auto erase = as_guarded({"DELETE", "/attestation/v1/hosts/" + host});
  target_outcomes said;
  const guarded_action send = [&]() -> async<> {
    said = co_await nodes.ask_all(erase);
    co_return result<void>();
  };
  protocol::config_writes writes;
  writes.push_back({object_kind::host, host});
  writes.push_back({object_kind::host_boots, host});
  CUSTOS_CO_CHECK(co_await pass_guard(nodes, std::move(writes), send));
  const bool somewhere = std::any_of(said.begin(), said.end(), [](const auto& o) { return o.ok; });
  for (auto& one : said) // a node that never saw it has nothing to forget
    one.ok = one.ok || (somewhere && one.status == 404);
  co_return said;
}

async<> move_registered_keys(const cluster_nodes& nodes, const keyprovider::register_move& wanted) {
  http::call post("POST", keyprovider::register_moves_path,
                  boost::json::serialize(protocol::encode(wanted)));
  auto moved = co_await nodes.ask_one(post);
  // Every node has the whole register, so another one can move it if a disk is full.
  const auto single_nodes = nodes.each();
  for (const auto& node : single_nodes)
    if (!moved && moved.failure().code == errc::storage_failure) {
      auto again = co_await node.ask_one(post);
      if (again)
        moved = std::move(again);
    }
  if (!moved && moved.failure().code != errc::not_found)
    co_return moved.failure();
  co_return result<void>();
}

namespace {

/// Moves what is kept about a host outside the configuration to its new name.
async<> move_records(const cluster_nodes& nodes, const host_objects& from, std::string to) {
  if (!from.forgotten.empty())
    CUSTOS_CO_CHECK(co_await keep_forgotten_binding(nodes, to, from.forgotten));
  CUSTOS_CO_CHECK(co_await keep_forgotten_binding(nodes, from.host, {}));
  // A node that misses this shows the old name as unconfirmed.
  CUSTOS_CO_CHECK(co_await forget_host(nodes, from.host));
  const keyprovider::register_move entries{from.host, to};
  co_return co_await move_registered_keys(nodes, entries);
}

} // namespace

async<> rename_host(cluster_nodes nodes, std::string from, std::string to,
                    const host_rules* earlier) {
  CUSTOS_CO_TRY(const auto old_name, co_await read_host_objects(nodes, from));
  CUSTOS_CO_TRY(const auto new_name, co_await read_host_objects(nodes, to));
  CUSTOS_CO_TRY(auto rules, co_await read_host_rules(nodes));
  if (earlier != nullptr)
    recall_named_hosts(rules, *earlier);
  CUSTOS_CO_TRY(auto writes, plan_rename(old_name, new_name, rules));
  CUSTOS_CO_CHECK(co_await nodes.write_all(std::move(writes)));
  auto rest = co_await move_records(nodes, old_name, to);
  if (!rest)
    rest.failure().message +=
        ". The rename of " + from + " to " + to + " is half done, so repeat it";
  co_return rest;
}

} // namespace custos::coordinator

#include "actors/coordinator/servers/open_enrolment.hpp"

#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/changes/journal.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/hosts/admission.hpp"

#include <algorithm>
#include <set>

namespace custos::coordinator {

namespace {

/// What the coordinators have seen of a cluster's enrolment.
enum class enrolment_history : std::uint8_t { none, always_open, was_closed };

std::string enrolment_key(const std::string& cluster) {
  return "enrolment/" + cluster;
}

result<enrolment_history> read_enrolment_history(const rocksdb::kv_store& store,
                                                 const std::string& cluster) {
  CUSTOS_TRY(const auto stored, store.get(enrolment_key(cluster)));
  if (!stored)
    return enrolment_history::none;
  return as_text(*stored) == "open" ? enrolment_history::always_open
                                    : enrolment_history::was_closed;
}

result<void> write_enrolment_history(rocksdb::kv_store& store, const std::string& cluster,
                                     bool was_closed) {
  rocksdb::write_batch batch;
  batch.put(enrolment_key(cluster), std::string_view(was_closed ? "closed" : "open"));
  return store.write(batch);
}

/// Finds an opening that came before a round had seen the closed enrolment, or before the upgrade.
result<bool> has_opening_in_journal(const coordinator_ports& ports, const std::string& cluster,
                                    std::int64_t now) {
  const auto journal = change_journal::of(ports);
  if (!journal)
    return false;
  const std::string settings(to_string(object_kind::settings));
  CUSTOS_TRY(const auto changes, journal->list(now));
  for (const auto& change : changes) {
    if (!std::ranges::contains(change.kinds, settings))
      continue;
    CUSTOS_TRY(const auto steps, journal->steps_of(change.number));
    for (const auto& step : steps)
      if (step.cluster == cluster && step.kind == settings && step.before &&
          !has_open_enrolment(*step.before))
        return true;
  }
  return false;
}

/// Such a host would be bound when it first attests, which it cannot do once enrolment is closed.
async<bool> has_unbound_member(const rooms& in, const cluster_nodes& nodes) {
  std::set<std::string> unbound;
  for (const auto& cluster : in.known->clusters())
    if (cluster.type == cluster_type::trusted)
      for (const auto& host : in.known->members(cluster.id))
        unbound.insert(host.id);
  list_order order{{}, "hosts"};
  order.each = [&unbound](const kept_object& one) {
    unbound.erase(one.name);
    return !unbound.empty();
  };
  CUSTOS_CO_CHECK(co_await nodes.list(std::move(order)));
  co_return !unbound.empty();
}

async<> close_unneeded_enrolment(const rooms& in, rocksdb::kv_store& store, std::string cluster) {
  CUSTOS_CO_TRY(const auto seen, read_enrolment_history(store, cluster));
  if (seen == enrolment_history::was_closed)
    co_return result<void>();
  CUSTOS_CO_TRY(const auto nodes, in.authorities.nodes_of(cluster));
  CUSTOS_CO_TRY(const auto settings, co_await nodes.read_if_there("settings", "settings"));
  CUSTOS_CO_TRY(const bool was_opened, has_opening_in_journal(in, cluster, in.now()));
  if (was_opened || !has_open_enrolment(settings))
    co_return write_enrolment_history(store, cluster, true);
  // An opening reaches the nodes before the journal, so the decision waits for the next round.
  if (seen == enrolment_history::none)
    co_return write_enrolment_history(store, cluster, false);
  CUSTOS_CO_TRY(const bool is_needed, co_await has_unbound_member(in, nodes));
  if (is_needed)
    co_return result<void>();
  // The guard refuses this if a host that has attested would lose a key, or if that is unknown.
  const auto close = [](cluster::editable<attestation_settings>& edited) {
    edited->open_enrolment = false;
  };
  CUSTOS_CO_CHECK(co_await edit_stored<attestation_settings>(nodes, "settings", close));
  in.audit(audit_record{"coordinator", "", "custos:Settings.closeEnrolment", cluster, "", ""}.ended(
      result<void>()));
  co_return write_enrolment_history(store, cluster, true);
}

} // namespace

bool was_enrolment_closed(const coordinator_ports& ports, const std::string& cluster,
                          std::int64_t now) {
  const auto store = history_store(ports);
  if (!store)
    return false;
  if (const auto seen = read_enrolment_history(*store, cluster);
      seen && *seen == enrolment_history::was_closed)
    return true;
  const auto was_opened = has_opening_in_journal(ports, cluster, now);
  return was_opened && *was_opened;
}

later<void> close_unneeded_enrolments(const rooms& in) {
  const auto store = history_store(in);
  if (!store)
    co_return;
  for (const auto& cluster : in.authorities.ids()) {
    // The finding enrolment-open shows that it is still open.
    [[maybe_unused]] const auto closed = co_await close_unneeded_enrolment(in, *store, cluster);
  }
}

} // namespace custos::coordinator

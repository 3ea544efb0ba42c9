#pragma once
// A node takes its verdicts with it when it is removed. The other nodes may then know only an
// earlier boot of a host, until that host gets its new list of nodes and attests again.

#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/servers/cluster_nodes.hpp"
#include "adapters/text/characters.hpp"

namespace custos::coordinator {

inline constexpr const char* node_removal_prefix = "node-removed/";
/// A host that has not attested again by then is off, and its old verdict is the best guess.
inline constexpr std::int64_t removal_doubt_s = 24 * 3600;

/// Records that the cluster is losing a node now. Call it on the coordinator actor. Fails if the
/// store does.
inline result<void> record_node_removal(const coordinator_ports& ports,
                                        const std::string& cluster) {
  const auto store = history_store(ports);
  if (!store)
    return {};
  rocksdb::write_batch batch;
  batch.put(node_removal_prefix + cluster, std::string_view(std::to_string(ports.now())));
  return store->write(batch);
}

/// Returns the time before which verdicts may be outdated, or 0 if the cluster has lost no node
/// within a day. Fails if the store does.
inline result<std::int64_t> recent_node_removal(const coordinator_ports& ports,
                                                const std::string& cluster) {
  const auto store = history_store(ports);
  if (!store)
    return std::int64_t{0};
  CUSTOS_TRY(const auto kept, store->get(node_removal_prefix + cluster));
  const std::int64_t at = kept ? text::number_of<std::int64_t>(as_text(*kept)).value_or(0) : 0;
  return std::abs(ports.now() - at) < removal_doubt_s ? at : 0;
}

} // namespace custos::coordinator

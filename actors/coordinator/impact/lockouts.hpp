#pragma once
// Finds the attested hosts that have keys and can no longer open them, for the overview.

#include "actors/coordinator/impact/locked_holders.hpp"
#include "actors/coordinator/impact/node_effects.hpp"
#include "messages/protocol/overview.hpp"

namespace custos::coordinator {

/// What the nodes of one trust authority cluster know of their hosts.
struct judged_cluster {
  all_verdicts verdicts;
  std::optional<node_effects> lockouts;
  cluster_nodes nodes;
  locked_holders holders; ///< The caller fills this when the hosts have answered.
};

/// Reads the requested parts at the same time. It also reads the verdicts if a node reports a
/// lockout, because another node may have a newer verdict on that host.
later<judged_cluster> read_judged_cluster(cluster_nodes nodes, bool with_verdicts,
                                          bool with_lockouts);

/// Sets `locked_out`, `held_keys_locked`, `locked_out_unknown`, `unmatched` and `refused_keys`, if
/// the lockouts were read.
void add_lockouts(protocol::authority_overview& to, const judged_cluster& from);

} // namespace custos::coordinator

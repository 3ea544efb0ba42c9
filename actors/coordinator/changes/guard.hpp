#pragma once
// The one guard of the configuration (docs/decisions/0056). It predicts what a write does to hosts,
// asks for consent where the rule demands it, and records the write so that it can be undone.

#include "actors/coordinator/api/call.hpp"
#include "actors/coordinator/changes/consent.hpp"
#include "actors/coordinator/changes/consent_rule.hpp"

namespace custos::coordinator {

using guarded_action = std::function<async<>()>;

/// Runs `act`, which must have the effect of `writes`. Fails first, with
/// protocol::unconfirmed_check, if the change needs a consent that its task lacks. Work without a
/// task never has that consent.
async<> pass_guard(const cluster_nodes& nodes, protocol::config_writes writes,
                   const guarded_action& act);

/// Runs `act`, which approves a boot of the host and takes nothing away, and records it.
async<> pass_guard_with_approval(const cluster_nodes& nodes, std::string host,
                                 const guarded_action& act);

/// Returns the objects that the writes concern, as they are stored and as they would be.
async<object_changes> read_changes(const cluster_nodes& nodes,
                                   const protocol::config_writes& writes);

/// Judges writes as pass_guard() does for the task of `nodes`, but makes none. An operation of
/// several writes passes the answer to settle_consent() before the first one.
async<change_effect> effect_of_writes(const cluster_nodes& nodes, protocol::config_writes writes);

/// Adds a warning that needs consent. Without a task it always fails, so an operation that is no
/// task passes its call instead of the nodes.
async<> require_consent(const cluster_nodes& nodes, std::string warning);

/// Adds a warning to the answer of the task, if there is one.
void add_warning(const cluster_nodes& nodes, std::string warning);

/// Returns the ids of the data keys that a node holds.
async<std::vector<std::string>> data_keys_of(const cluster_nodes& nodes);

} // namespace custos::coordinator

#pragma once
// Finds the eras that a restore has to end, and their servers that still run (docs/decisions/0066).

#include "cluster/secrets/cluster_keys.hpp"
#include "messages/protocol/era/era.hpp"

#include <map>

namespace custos::cli {

using eras_by_id = std::map<std::string, protocol::era_facts>;

/// Adds the eras of this CA that root's login knows, or the data that was set aside on this
/// machine.
void add_eras_seen_here(const cluster::cluster_keys& keys, eras_by_id& out);

/// Returns the URLs at which a node of the site answers whose era has not ended, and adds the eras
/// of all that answer. It first sends each the proofs in `news`, if there are any, and
/// leaves out the servers of an era in them that has ended that of `keys`.
result<std::vector<std::string>> answering_servers(const cluster::cluster_keys& keys,
                                                   const std::vector<std::string>& urls,
                                                   eras_by_id& eras, const std::string& news = {});

/// Returns an era that follows and ends all of these.
protocol::era_facts era_following(const eras_by_id& earlier);

/// Returns whether the era of this machine's node has ended that of the cluster with this id.
bool has_local_era_ended(const std::string& cluster_id);

/// Returns the proof of the era of this machine's node.
std::string proof_of_local_era();

} // namespace custos::cli

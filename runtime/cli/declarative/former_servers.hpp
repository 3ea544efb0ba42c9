#pragma once
// Keeps an old file from bringing back a removed node or a replaced CA. Either may be stolen. Pure.

#include "runtime/cli/declarative/objects.hpp"

namespace custos::declarative {

/// Returns the file's nodes that the inventory lacks, although it has other nodes of their cluster.
std::vector<object_key> unlisted_nodes(const configuration& wanted, const configuration& current);

/// Takes a node and the services at its address out of the file, and returns a warning.
std::string leave_out_node(configuration& wanted, const object_key& node);

/// Keeps the CA of each node and service for which the file has one from before a rekey. Returns
/// whether there was any.
bool keep_newer_authority(configuration& wanted, const configuration& current);

} // namespace custos::declarative

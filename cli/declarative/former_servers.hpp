#pragma once
// Keeps an old file from bringing back a removed node or a replaced CA. Either may be stolen. Pure.

#include "cli/declarative/objects.hpp"

namespace custos::declarative {

/// Returns the file's nodes that the inventory lacks, although it has other nodes of their cluster.
std::vector<object_key> unlisted_nodes(const configuration& wanted, const configuration& current);

/// Takes a node and the services at its address out of the file, and returns a warning.
std::string leave_out_node(configuration& wanted, const object_key& node);

/// Returns the services that the file would add to a trusted cluster although no node has
/// their address, each with its trust authority cluster. An export lists such services for some
/// seconds after their node was removed.
std::map<object_key, std::string> services_without_node(const configuration& wanted,
                                                        const configuration& current);

/// Takes a used service out of the file, with its registration unless that exists or is in use.
/// Returns a warning.
std::string leave_out_service(configuration& wanted, const configuration& current,
                              const object_key& used);

/// Keeps the CA of each node and service for which the file has one from before a rekey. Returns
/// whether there was any.
bool keep_newer_authority(configuration& wanted, const configuration& current);

} // namespace custos::declarative

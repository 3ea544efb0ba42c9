#pragma once
// Reads what a trust authority cluster has of a host, and carries out the plans of
// host_objects.hpp.

#include "actors/coordinator/hosts/host_objects.hpp"
#include "actors/coordinator/servers/cluster_nodes.hpp"
#include "messages/protocol/keyprovider/register/register_entry.hpp"

namespace custos::coordinator {

async<host_objects> read_host_objects(const cluster_nodes& nodes, std::string host);
async<host_rules> read_host_rules(const cluster_nodes& nodes);

/// Renames a host in the configuration and in the register of keys. It may be repeated.
/// An undo passes the `earlier` states of the rules, as recall_named_hosts() takes them.
async<> rename_host(cluster_nodes nodes, std::string from, std::string to,
                    const host_rules* earlier);

/// Moves entries of the register. It does nothing if the node that answers is too old for that.
async<> move_registered_keys(const cluster_nodes& nodes, const keyprovider::register_move& wanted);

/// Makes every node forget a host's binding, approvals, verdict and evidence.
async<target_outcomes> forget_host(const cluster_nodes& nodes, std::string host);

/// Stores host_objects::forgotten at the coordinators, or erases it if `binding` is empty.
async<> keep_forgotten_binding(const cluster_nodes& nodes, std::string host,
                               boost::json::object binding);

} // namespace custos::coordinator

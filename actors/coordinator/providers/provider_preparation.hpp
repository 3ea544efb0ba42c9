#pragma once
// The steps before a provider gets a new secret.

#include "actors/coordinator/servers/cluster_nodes.hpp"

#include <boost/json.hpp>
#include <string>

namespace custos::coordinator {

/// Returns a provider's current document. Fails if there is none, or if the cluster has no majority
/// and so could not store a secret that is made next.
async<boost::json::object> provider_to_change(const cluster_nodes& nodes, std::string name);

/// Has a node make and seal a primary key, and returns it as a member of "primary_keys".
async<boost::json::object> make_native_key(const cluster_nodes& nodes, std::string provider);

} // namespace custos::coordinator

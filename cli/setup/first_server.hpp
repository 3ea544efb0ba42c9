#pragma once
// The steps of `custos init` that create and start the services on this machine. Each step can be
// repeated after an interruption. `context` is the folder that becomes the stored login.

#include "cli/setup/local_server.hpp"

#include <filesystem>
#include <string>

namespace custos::cli {

/// Returns the URL of the node at this address.
std::string first_node_url(const std::string& address);

/// Creates the cluster unless this machine is a node, and starts the node. Returns when the node
/// accepts every kind of change.
result<void> start_first_node(const session& s, const std::string& cluster_name,
                              const server_arguments& server, const std::filesystem::path& context);

/// Issues the coordinator's client certificate, starts the coordinator, and makes the context trust
/// its server certificate.
result<void> start_first_coordinator(const server_arguments& server,
                                     const std::filesystem::path& context);

} // namespace custos::cli

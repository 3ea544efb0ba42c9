#pragma once
// Things outside the node that will stop it one day: free space, and the certificates for etcd.

#include "actors/gateway/serving/certificate_ends.hpp"
#include "runtime/replication/options.hpp"

namespace custos::runtime {

/// Returns the share of the folder's file system that is available, or nothing if it is unknown.
std::optional<double> free_share_of(const std::string& folder);

/// Returns when the node's client certificate for etcd expires, and when the last of etcd's CAs
/// does. A file that cannot be read is left out, because the connection to etcd reports it.
std::vector<gateway::certificate_end> etcd_certificate_ends(const etcd_options& etcd,
                                                            const std::string& node);

} // namespace custos::runtime

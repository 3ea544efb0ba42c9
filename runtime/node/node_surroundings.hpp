#pragma once
// Things outside the node that will stop it one day: free space, and the certificates for etcd.

#include "actors/gateway/serving/certificate_ends.hpp"
#include "runtime/replication/options.hpp"

#include <chrono>
#include <functional>

namespace custos::runtime {

/// Returns the share of the folder's file system that is available, or nothing if it is unknown.
std::optional<double> free_share_of(const std::string& folder);

inline constexpr std::chrono::seconds etcd_certificate_interval{10};

/// Returns a function that tells when the node's client certificate for etcd expires, and when the
/// last of etcd's CAs does. It never waits for the disk, because a worker reads the files again
/// after each `interval`. A file that cannot be read is left out; the connection to etcd reports
/// it.
std::function<std::vector<gateway::certificate_end>()>
watch_etcd_certificates(const etcd_options& etcd, const std::string& node,
                        std::chrono::milliseconds interval = etcd_certificate_interval);

} // namespace custos::runtime

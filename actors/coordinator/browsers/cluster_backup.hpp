#pragma once
// A browser cannot call a node, so the coordinator fetches the backup of a trust authority cluster
// for it. The node seals the backup for the caller's key, and the coordinator cannot open it.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Tells the cluster that the caller has stored its backup. Fails if no node answers, or if the
/// caller may not download that backup.
async<> relay_backup_receipt(const rooms& in, const call& c, std::string cluster);

/// Adds POST /custos/v1/trust-authority-clusters/{cluster}/backup.
void add_cluster_backup_operations(operations& to, const rooms& in);

} // namespace custos::coordinator

#pragma once
// A browser cannot call a node, so the coordinator fetches the backup of a trust authority cluster
// for it. The node seals the backup for the caller's key, and the coordinator cannot open it.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Adds POST /custos/v1/trust-authority-clusters/{cluster}/backup.
void add_cluster_backup_operations(operations& to, const rooms& in);

} // namespace custos::coordinator

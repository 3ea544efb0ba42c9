#pragma once
// Only the node that has made a backup knows its time. The coordinator keeps the newest time that
// it has seen in the store of the tasks, so that it survives the loss of that node.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Starts to store the newest time in the nodes' answers to GET /cluster/v1/status.
void remember_backup_time(const rooms& in, const target_outcomes& statuses);

/// Returns the time of the newest backup of the cluster, or nullopt if none is known. It waits for
/// the disk only if a node is silent or none reports a backup.
later<std::optional<std::int64_t>> newest_backup_time(const rooms& in, target_outcomes statuses);

} // namespace custos::coordinator

#pragma once
// custos cluster status: a short table for people, and the servers' whole answers for scripts.

#include "cli/session.hpp"

#include <string>

namespace custos::cli {

/// Shows the nodes as `node` sees them, or as the coordinator does if `node` is empty.
result<void> show_cluster_status(session& s, const std::string& node);

} // namespace custos::cli

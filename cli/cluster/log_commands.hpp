#pragma once
// The commands that move a replicated log, and those for the group of coordinators.

#include "cli/session.hpp"

namespace custos::cli {

/// Moves the nodes' log through `node`, or the coordinators' log if that is empty, and waits for
/// the move. `to` is "etcd" or "embedded".
result<void> move_log(session& s, const std::string& node, const std::string& to);

/// Adds `use-log` to the group `cluster`, and adds the group `coordinator`.
void add_log_commands(command_set& commands, CLI::App* cluster);

} // namespace custos::cli

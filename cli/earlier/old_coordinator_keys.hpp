#pragma once
// Earlier releases removed a coordinator without withdrawing its key.

#include "cli/session.hpp"

namespace custos::cli {

/// Adds `withdraw-old-keys` to the group `coordinator`.
void add_withdraw_old_keys_command(command_set& commands, CLI::App* group);

} // namespace custos::cli

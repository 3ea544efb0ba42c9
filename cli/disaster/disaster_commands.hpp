#pragma once
// The commands that prepare for the loss of servers, and that lead back from it.

#include "cli/session.hpp"

namespace custos::cli {

/// `custos server set-aside` adds this and a time to the name of each file.
inline constexpr const char* set_aside_ending = ".aside-";

/// These add commands to the group `backup`.
void add_enable_backups_command(command_set& commands, CLI::App* group);
void add_daily_backup_command(command_set& commands, CLI::App* group);
void add_open_key_command(command_set& commands, CLI::App* group);
void add_watch_command(command_set& commands, CLI::App* group);
void add_destination_commands(command_set& commands, CLI::App* group);
void add_rehearse_command(command_set& commands, CLI::App* group);

/// These add commands to the groups `server` and `cluster`.
void add_set_aside_command(command_set& commands, CLI::App* group);
void add_end_era_command(command_set& commands, CLI::App* group);

void add_restore_command(command_set& commands);
void add_recover_command(command_set& commands);

void warn_of_lost_disks();
/// Waits for this server's coordinator, logs root in, and prints the commands for other servers.
/// `shown` has more members for the answer in JSON.
result<void> finish_comeback(session& s, const std::string& passphrase_file,
                             boost::json::object shown);

} // namespace custos::cli

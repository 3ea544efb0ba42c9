#pragma once
// The options of the commands in commands.hpp.

#include "actors/disks/root/commands.hpp"
#include "runtime/host/host_process.hpp"

#include <functional>

namespace custos::root {

/// Adds a command to the program; `what` is called if it was given.
using command_adder = std::function<CLI::App*(const char* name, const char* description,
                                              std::function<result<int>()> what)>;

/// Adds the options --settings-dir, --run-dir and --volumes-dir.
void add_folders(CLI::App* to, folders& in);

/// `agent` and `host` are read when a command runs, and live until then.
void add_commands(const command_adder& add, host::agent_address& agent,
                  const runtime::host_options& host);

} // namespace custos::root

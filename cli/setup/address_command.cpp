// custos cluster set-address: gives the server on this machine another name.

#include "cli/setup/local_server.hpp"
#include "cli/setup/setup_commands.hpp"
#include "runtime/program/child_process.hpp"

#include <sstream>

namespace custos::cli {

namespace {

/// Replaces one variable in the settings that `init` or `join` gave a unit, and restarts the unit.
/// It does neither if the variable has that value.
result<void> restart_with(const std::string& unit, const std::string& variable,
                          const std::string& value) {
  const auto assignment = "Environment=" + variable + "=";
  std::istringstream before(unit_extension(unit));
  std::string settings;
  for (std::string line; std::getline(before, line);) {
    if (line == assignment + value)
      return {};
    if (!line.starts_with(assignment))
      settings.append(line).append("\n");
  }
  CUSTOS_CHECK(extend_unit(unit, settings + assignment + value + "\n"));
  return runtime::systemctl({"try-restart", unit});
}

result<void> set_server_address(session& s, const std::string& address) {
  CUSTOS_CHECK(check_installed("node"));
  CUSTOS_CHECK(check_address(address));
  CUSTOS_CHECK(restart_with("custos-node", "CUSTOS_NODE_ADDRESS", address));
  if (check_installed("coordinator"))
    CUSTOS_CHECK(restart_with("custos-coordinator", "CUSTOS_COORDINATOR_ADDRESSES", address));
  s.say("This server announces " + address +
        " as soon as it reaches all other nodes. `custos services list` shows when hosts use that "
        "name.");
  return {};
}

} // namespace

void add_address_command(command_set& commands) {
  const auto [c, address] =
      commands.command(commands.group("cluster", ""), "set-address",
                       "Give the server on this machine another name or IP address, and restart it",
                       set_server_address);
  c->add_option("address", address, "DNS name or IP address at which other machines reach it")
      ->required();
}

} // namespace custos::cli

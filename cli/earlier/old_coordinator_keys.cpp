#include "cli/earlier/old_coordinator_keys.hpp"

#include "cli/impact/announcement.hpp"

namespace custos::cli {

namespace {

result<void> withdraw_old_keys(session& s) {
  CUSTOS_CHECK(s.ask_and_warn("DELETE", std::string("/api/custos/v1/old-coordinator-keys")));
  return {};
}

} // namespace

void add_withdraw_old_keys_command(command_set& commands, CLI::App* group) {
  add_yes_flag(commands.command(
      group, "withdraw-old-keys",
      "Withdraw the keys of coordinators that were lost or removed before the upgrade",
      withdraw_old_keys));
}

} // namespace custos::cli

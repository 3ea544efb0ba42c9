// custos backup daily: what custos-backup.timer runs on every server.

#include "cli/cluster/keep_trying.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/disaster/server_backup.hpp"
#include "cli/setup/local_coordinator.hpp"

namespace custos::cli {

namespace {

struct daily_arguments {
  backup_series series;
  std::string passphrase_file;
};

result<boost::json::value> make_daily_backup(session& s, const daily_arguments& a) {
  const auto options = as_local_coordinator(s, a.passphrase_file);
  if (!options)
    return fail_before_night(options.failure());
  session local(*options);
  auto plan = keep_trying(s, [&local] { return ask_for_plan(local); });
  if (!plan)
    plan = stored_plan(plan.failure());
  if (!plan)
    return fail_before_night(plan.failure());
  if (plan->recipient.empty())
    return boost::json::value("Daily backups are off. Turn them on with `custos backup enable`.");
  return back_up_server(s, *options, *plan, a.series);
}

} // namespace

void add_daily_backup_command(command_set& commands, CLI::App* group) {
  const auto [c, a] =
      commands.command(group, "daily", "Back up the site on this server, as a timer does every day",
                       make_daily_backup);
  add_folder(c, "--out", a.series.folder, "Folder for the backups")->capture_default_str();
  add_number(c, "--keep", a.series.keep, 1U, 100000U, "Number of daily backups to keep");
  add_file(c, "--node-key-passphrase-file", a.passphrase_file,
           "File with the passphrase that protects the coordinator's keys");
}

} // namespace custos::cli

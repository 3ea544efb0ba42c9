// custos backup daily: what custos-backup.timer runs on every server.

#include "adapters/files/files.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/printable.hpp"
#include "cli/cluster/keep_trying.hpp"
#include "cli/cluster/site_backup.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/earlier/dated_login.hpp"
#include "cli/setup/first_server.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cli/setup/local_server.hpp"
#include "cli/warn.hpp"
#include "messages/clock.hpp"
#include "messages/protocol/backup_night.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "runtime/program/child_process.hpp"
#include "runtime/program/demo_machine.hpp"

#include <unistd.h>

namespace custos::cli {

namespace {

const std::string backup_hook = runtime::machine_path("/etc/custos/backup-hook");
constexpr std::size_t recovery_key_name_chars = 8;
const std::string local_backups_path = "/api/custos/v1/local-backups";

struct daily_arguments {
  std::string folder = runtime::machine_path("/var/backups/custos");
  std::uint32_t keep = 14;
  std::string passphrase_file;
};

using numbered_files = std::multimap<std::uint64_t, std::filesystem::path>;

/// Returns the backups whose names begin with `prefix`. They are counted, as dates can be wrong.
result<numbered_files> daily_files_in(const std::string& folder, const std::string& prefix) {
  numbered_files out;
  auto failed = files::make_folders(folder);
  if (failed)
    return field_error(errc::storage_failure, folder, failed.message());
  for (std::filesystem::directory_iterator at(folder, failed), end; !failed && at != end;
       at.increment(failed)) {
    const std::string name = at->path().filename();
    if (!name.starts_with(prefix) || !name.ends_with(".custos-backup"))
      continue;
    const auto rest = name.substr(prefix.size());
    if (const auto number = text::number_of<std::uint64_t>(rest.substr(0, rest.find('-'))))
      out.emplace(*number, at->path());
  }
  if (failed)
    return field_error(errc::storage_failure, folder, failed.message());
  return out;
}

/// Deletes what is older than the last `keep` complete backups.
result<void> delete_old_backups(const numbered_files& all, std::uint32_t keep) {
  std::uint64_t oldest_kept = 0;
  for (auto at = all.rbegin(); at != all.rend() && keep != 0; ++at)
    if (at->second.string().ends_with(cluster_backup_ending) && --keep == 0)
      oldest_kept = at->first;
  for (auto at = all.begin(); at != all.lower_bound(oldest_kept); ++at)
    if (std::error_code failed; std::filesystem::remove(at->second, failed), failed)
      return field_error(errc::storage_failure, at->second, failed.message());
  return {};
}

/// The cluster's file comes last, so it marks a complete backup.
result<void> save_daily_files(const global_options& options, const std::vector<std::string>& nodes,
                              const crypto::key& to, const std::string& stem) {
  session coordinator(options);
  const auto path =
      local_backups_path + "?with-principal=1" + (has_default_passphrase() ? "&has-secret=1" : "");
  CUSTOS_CHECK(
      save_backup(coordinator, {"", path, false, true}, {to}, stem + coordinator_backup_ending));
  auto failure = make_error(errc::not_found, "the inventory has no node. See `custos status`");
  for (const bool is_local : {false, true}) // Without a majority, a node's own state must do.
    for (const auto& node : nodes) {
      session download(options);
      const auto saved = save_backup(download, {node, cluster_backup_path, is_local}, {to},
                                     stem + cluster_backup_ending);
      if (saved)
        return {};
      failure = saved.failure();
    }
  return failure;
}

/// Leaves the outcome for this server's node to report, or removes an earlier one.
result<void> leave_night_with_node(std::optional<protocol::backup_night> outcome) {
  const auto file = node_data_folder / protocol::unreported_night_file;
  if (outcome) {
    outcome->at = runtime::system_clock_source()();
    return files::replace_file(file, as_bytes(boost::json::serialize(protocol::encode(*outcome))),
                               0644);
  }
  if (std::error_code failed; std::filesystem::remove(file, failed), failed)
    return field_error(errc::storage_failure, file, failed.message());
  return {};
}

protocol::backup_night failed_night(const error& why, bool is_stored) {
  return {"", 0, is_stored,
          text::printable((why.field.empty() ? "" : why.field + ": ") + why.message,
                          protocol::night_problem_bytes_max)};
}

/// Sends the outcome to the coordinator, or else leaves it with the node. Warns if both fail.
void report_night(const global_options& options, const protocol::backup_night& outcome) {
  session coordinator(options);
  const auto sent =
      coordinator.ask("POST", local_backups_path + "/outcomes", protocol::encode(outcome));
  // An earlier release has no such route.
  const bool is_settled = sent || sent.failure().code == errc::not_found;
  if (const auto left = leave_night_with_node(is_settled ? std::nullopt : std::optional(outcome));
      !left)
    warn("`custos status` will not show how this backup has ended: " + left.failure().message);
}

/// Makes the night's backup and runs the hook. It sets `is_stored` as soon as that is true.
result<boost::json::value> work_through_night(session& s, const daily_arguments& a,
                                              const global_options& options,
                                              const boost::json::value& plan, bool& is_stored) {
  CUSTOS_TRY(const auto to,
             crypto::public_key_from_pem(as_bytes(text_in(plan, "recipient").value_or(""))));
  // Backups of another site or another secret have another prefix, and are never deleted.
  const auto prefix = "daily-" + protocol::key_id_of(to).substr(0, recovery_key_name_chars) + "-";
  CUSTOS_TRY(const auto before, daily_files_in(a.folder, prefix));
  const auto number = before.empty() ? 1 : before.rbegin()->first + 1;
  const auto stem = a.folder + "/" + prefix + std::to_string(number) + "-" + backup_time_stamp();
  auto nodes = json::texts_of(json::object_in(plan), "nodes");
  nodes.insert(nodes.begin(), first_node_url("127.0.0.1"));
  CUSTOS_TRY(const auto valid, with_valid_certificate(s, options, nodes));
  CUSTOS_CHECK(save_daily_files(valid, nodes, to, stem));
  is_stored = true;
  CUSTOS_TRY(const auto after, daily_files_in(a.folder, prefix));
  CUSTOS_CHECK(delete_old_backups(after, a.keep));
  const auto cluster = stem + cluster_backup_ending;
  const auto coordinator = stem + coordinator_backup_ending;
  // A link that leads nowhere is a hook that fails.
  if (std::error_code unreadable;
      std::filesystem::exists(std::filesystem::symlink_status(backup_hook, unreadable))) {
    report_night(options, {"", 0, true, "", true});
    CUSTOS_TRY(const bool has_run, runtime::run_program({backup_hook, cluster, coordinator}));
    if (!has_run)
      return field_error(errc::unavailable, backup_hook,
                         "it failed, so " + cluster + " may be only on this machine. Fix the hook");
  }
  return boost::json::value({{"cluster", cluster}, {"coordinator", coordinator}});
}

/// Returns the error of a night that has not reached its coordinator, after leaving it with the
/// node.
error fail_before_night(error why) {
  // Where no node runs, or without the rights of root, the error itself is all that can be shown.
  if (::access(node_data_folder.c_str(), W_OK) == 0)
    if (const auto left = leave_night_with_node(failed_night(why, false)); !left)
      warn("`custos status` will not show that this backup has failed: " + left.failure().message);
  return why;
}

result<boost::json::value> make_daily_backup(session& s, const daily_arguments& a) {
  const auto options = as_local_coordinator(s, a.passphrase_file);
  if (!options)
    return fail_before_night(options.failure());
  session local(*options);
  const auto plan = keep_trying(s, [&] { return local.ask("GET", local_backups_path); });
  if (!plan)
    return fail_before_night(plan.failure());
  if (text_in(*plan, "recipient").value_or("").empty())
    return boost::json::value("Daily backups are off. Turn them on with `custos backup enable`.");
  bool is_stored = false;
  auto done = work_through_night(s, a, *options, *plan, is_stored);
  report_night(*options, done ? protocol::backup_night{"", 0, is_stored, ""}
                              : failed_night(done.failure(), is_stored));
  return done;
}

} // namespace

void add_daily_backup_command(command_set& commands, CLI::App* group) {
  const auto [c, a] =
      commands.command(group, "daily", "Back up the site on this server, as a timer does every day",
                       make_daily_backup);
  add_folder(c, "--out", a.folder, "Folder for the backups")->capture_default_str();
  add_number(c, "--keep", a.keep, 1U, 100000U, "Number of daily backups to keep");
  add_file(c, "--node-key-passphrase-file", a.passphrase_file,
           "File with the passphrase that protects the coordinator's keys");
}

} // namespace custos::cli

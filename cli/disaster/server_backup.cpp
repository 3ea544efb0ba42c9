#include "cli/disaster/server_backup.hpp"

#include "adapters/files/files.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/printable.hpp"
#include "cli/cluster/site_backup.hpp"
#include "cli/earlier/dated_login.hpp"
#include "cli/earlier/stored_secrets.hpp"
#include "cli/offsite/backup_store.hpp"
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

std::string folder_of(const backup_series& series) {
  return series.folder + (series.is_of_changes ? "/changes" : "");
}

/// Backups of another site or another secret have another prefix, and are never deleted.
std::string prefix_of(const backup_series& series, const crypto::key& to) {
  return (series.is_of_changes ? "change-" : "daily-") +
         protocol::key_id_of(to).substr(0, recovery_key_name_chars) + "-";
}

/// Copies the coordinator's newest file on this server to `file`, and returns when it was made.
result<std::string> repeat_coordinator_file(backup_series series, const crypto::key& to,
                                            const std::string& file) {
  std::unique_ptr<backup_file> newest;
  for (const bool is_of_changes : {false, true}) {
    series.is_of_changes = is_of_changes;
    CUSTOS_TRY(const auto all, daily_files_in(folder_of(series), prefix_of(series, to)));
    const auto last = std::find_if(all.rbegin(), all.rend(), [](const auto& one) {
      return one.second.string().ends_with(coordinator_backup_ending);
    });
    if (last == all.rend())
      continue;
    CUSTOS_TRY(auto read, read_backup(last->second));
    if (!newest || read->parts.head.about.created > newest->parts.head.about.created)
      newest = std::move(read);
  }
  if (!newest)
    return make_error(errc::not_found, "this server has no earlier one");
  CUSTOS_CHECK(files::write_new_file(file, std::array{as_bytes(newest->octets)}, 0600));
  return newest->parts.head.about.created;
}

result<backup::description> save_cluster_file(const global_options& options,
                                              const std::vector<std::string>& nodes,
                                              const crypto::key& to, const std::string& file) {
  auto failure = make_error(errc::not_found, "the inventory has no node. See `custos status`");
  for (const bool is_local : {false, true}) // Without a majority, a node's own state must do.
    for (const auto& node : nodes) {
      session download(options);
      const auto saved = save_backup(download, {node, cluster_backup_path, is_local}, {to}, file);
      if (saved)
        return saved->head.about;
      failure = saved.failure();
    }
  return failure;
}

/// The cluster's file comes last, so it marks a complete backup.
result<backup::description> save_both_files(const global_options& options,
                                            const std::vector<std::string>& nodes,
                                            const crypto::key& to, const std::string& stem) {
  session coordinator(options);
  const auto stored = secrets_stored_here(to);
  const auto path = local_backups_path + "?with-principal=1" +
                    (stored.has_current ? "&has-secret=1" : "") +
                    (stored.has_former ? "&has-former-secret=1" : "");
  CUSTOS_CHECK(
      save_backup(coordinator, {"", path, false, true}, {to}, stem + coordinator_backup_ending));
  auto saved = save_cluster_file(options, nodes, to, stem + cluster_backup_ending);
  // Half of a backup would take the room that the next one needs.
  if (std::error_code failed;
      !saved && !std::filesystem::remove(stem + coordinator_backup_ending, failed))
    warn(stem + coordinator_backup_ending + " cannot be deleted: " + failed.message());
  return saved;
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

std::string problem_of(const error& why) {
  return text::printable((why.field.empty() ? "" : why.field + ": ") + why.message,
                         protocol::night_problem_bytes_max);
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

/// Copies the files to the destination, and runs the hook. Either is tried even if the other fails.
result<void> copy_elsewhere(const global_options& options, const backup_plan& plan,
                            const backup::description& about, const std::string& stem,
                            protocol::backup_night& night) {
  const auto cluster = stem + cluster_backup_ending;
  const auto coordinator = stem + coordinator_backup_ending;
  result<void> copied;
  if (!plan.destination_problem.empty())
    copied = make_error(errc::corrupted, "the credentials of the destination do not open: " +
                                             plan.destination_problem +
                                             ". Run `custos backup destination set` again");
  if (plan.destination) {
    const auto store = backup_store::open(*plan.destination);
    copied = store ? (*store)->add_backup(about, cluster, coordinator) : store.failure();
    night.is_copied = copied.ok();
  }
  // A link that leads nowhere is a hook that fails.
  if (std::error_code unreadable;
      !std::filesystem::exists(std::filesystem::symlink_status(backup_hook, unreadable)))
    return copied;
  if (!plan.lacks_coordinator)
    report_night(options, {"", 0, true, "", true});
  CUSTOS_TRY(const bool has_run, runtime::run_program({backup_hook, cluster, coordinator}));
  if (!has_run)
    return field_error(errc::unavailable, backup_hook,
                       "it failed, so " + cluster + " may be only on this machine. Fix the hook");
  night.is_copied = copied.ok() && !plan.lacks_coordinator;
  return copied;
}

/// Makes the backup and copies it. It fills in `night` as each step succeeds.
result<boost::json::value> work_through_night(session& s, const global_options& options,
                                              const backup_plan& plan, const backup_series& series,
                                              protocol::backup_night& night) {
  CUSTOS_TRY(const auto to, crypto::public_key_from_pem(as_bytes(plan.recipient)));
  const auto folder = folder_of(series);
  const auto prefix = prefix_of(series, to);
  CUSTOS_TRY(const auto before, daily_files_in(folder, prefix));
  const auto number = before.empty() ? 1 : before.rbegin()->first + 1;
  const auto stem = folder + "/" + prefix + std::to_string(number) + "-" + backup_time_stamp();
  CUSTOS_TRY(const auto valid, with_valid_certificate(s, options, plan.nodes));
  CUSTOS_TRY(const auto about,
             plan.lacks_coordinator
                 ? save_cluster_file(valid, plan.nodes, to, stem + cluster_backup_ending)
                 : save_both_files(valid, plan.nodes, to, stem));
  if (plan.lacks_coordinator) {
    auto made = repeat_coordinator_file(series, to, stem + coordinator_backup_ending);
    if (!made)
      made.failure().message.insert(0, "no coordinator answers, so " + stem +
                                           cluster_backup_ending +
                                           " lacks the coordinator's file: ");
    CUSTOS_CHECK(made);
    night.problem = "no coordinator answered, so the backup has its data as of " + *made +
                    ", and has reached no destination. If the other servers are lost, run `custos "
                    "recover`";
    warn(night.problem);
  }
  night.is_stored = true;
  CUSTOS_TRY(const auto after, daily_files_in(folder, prefix));
  CUSTOS_CHECK(delete_old_backups(after, series.keep));
  CUSTOS_CHECK(copy_elsewhere(options, plan, about, stem, night));
  return boost::json::value({{"cluster", stem + cluster_backup_ending},
                             {"coordinator", stem + coordinator_backup_ending}});
}

} // namespace

error fail_before_night(error why) {
  // Where no node runs, or without the rights of root, the error itself is all that can be shown.
  if (::access(node_data_folder.c_str(), W_OK) == 0)
    if (const auto left =
            leave_night_with_node(protocol::backup_night{"", 0, false, problem_of(why)});
        !left)
      warn("`custos status` will not show that this backup has failed: " + left.failure().message);
  return why;
}

result<boost::json::value> back_up_server(session& s, const global_options& options,
                                          const backup_plan& plan, const backup_series& series) {
  protocol::backup_night night;
  auto done = work_through_night(s, options, plan, series, night);
  if (!done)
    night.problem = problem_of(done.failure());
  // A standby backs up changes only during an outage, so no later report would replace this one.
  if (!series.is_of_changes || !plan.lacks_coordinator)
    report_night(options, night);
  return done;
}

} // namespace custos::cli

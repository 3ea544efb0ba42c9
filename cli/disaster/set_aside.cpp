// custos server set-aside: makes a former server ready for a restore or a join, and deletes
// nothing.

#include "cli/disaster/set_aside.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/files/files.hpp"
#include "cli/cluster/site_backup.hpp"
#include "cli/confirm.hpp"
#include "cli/disaster/backup_plan.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/disaster/restore_plan.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "cli/setup/context.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cli/setup/server_login.hpp"
#include "cluster/secrets/key_vault.hpp"
#include "runtime/program/child_process.hpp"

namespace custos::cli {

namespace {

/// Returns what `init`, `join` and `restore` have left on this machine.
std::vector<std::filesystem::path> state_of_server() {
  std::vector<std::filesystem::path> out{
      node_data_folder,
      coordinator_data_folder,
      coordinator_key_file,
      cluster::key_vault::folder_beside(coordinator_key_file),
      coordinator_certificate_file,
      cluster_ca_file,
      restored_from_file,
      stored_plan_file,
      runtime::machine_path("/etc/systemd/system/custos-coordinator.service.d/setup.conf")};
  if (const auto context = context_folder()) {
    out.push_back(context->parent_path() / "init-unfinished");
    if (is_login_of_server(*context))
      out.push_back(*context);
  }
  std::erase_if(out, [](const auto& path) {
    std::error_code unreadable;
    return !std::filesystem::exists(path, unreadable) ||
           std::filesystem::is_empty(path, unreadable);
  });
  return out;
}

/// Moves all that is in the folder, except what was set aside before, into a new one inside it.
result<std::string> set_contents_aside(const std::filesystem::path& folder,
                                       const std::string& ending) {
  const auto target = folder / ending;
  std::vector<std::filesystem::path> contents;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(folder, failed), end; !failed && at != end;
       at.increment(failed))
    if (const std::string name = at->path().filename();
        !name.starts_with(set_aside_ending) && name != "lost+found")
      contents.push_back(at->path());
  if (!failed)
    failed = files::make_folders(target);
  for (const auto& one : contents)
    if (!failed)
      std::filesystem::rename(one, target / one.filename(), failed);
  if (failed)
    return field_error(errc::storage_failure, folder, "it cannot be emptied: " + failed.message());
  CUSTOS_CHECK(files::sync_folder(folder));
  return target.string();
}

/// Renames a file or a folder, and returns its new path. A mount point or a link stays in place.
result<std::string> set_aside(const std::filesystem::path& path, const std::string& ending) {
  std::error_code failed;
  if (std::filesystem::is_symlink(path, failed) && std::filesystem::is_directory(path, failed))
    return set_contents_aside(path, ending);
  const auto target = path.string() + ending;
  std::filesystem::rename(path, target, failed);
  if (failed == std::errc::device_or_resource_busy)
    return set_contents_aside(path, ending);
  if (failed)
    return field_error(errc::storage_failure, path, "it cannot be renamed: " + failed.message());
  CUSTOS_CHECK(files::sync_folder(path.parent_path()));
  return target;
}

std::string new_aside_ending() {
  return set_aside_ending + backup_time_stamp() + "-" + crypto::hex(crypto::random_bytes(2));
}

result<boost::json::value> set_server_aside(session& s) {
  CUSTOS_CHECK(check_installed("node"));
  const auto paths = state_of_server();
  boost::json::object moved;
  if (!paths.empty()) {
    CUSTOS_CHECK(require_consent(s,
                                 "This stops the node and the coordinator on this machine, and "
                                 "renames their data. If it is the site's only server, hosts get "
                                 "no keys until you restore."));
    if (check_installed("coordinator"))
      CUSTOS_CHECK(runtime::systemctl({"disable", "--now", "custos-coordinator"}));
    CUSTOS_CHECK(runtime::systemctl({"disable", "--now", "custos-node"}));
  }
  const auto ending = new_aside_ending();
  for (const auto& path : paths) {
    CUSTOS_TRY(const auto target, set_aside(path, ending));
    s.say(path.string() + " is now " + target);
    moved[path.string()] = target;
  }
  if (!is_for_people(s))
    return boost::json::value({{"moved", std::move(moved)}});
  return boost::json::value(
      std::string(paths.empty()
                      ? "This machine has no server's data."
                      : "Nothing was deleted, so these files still have the site's keys.") +
      " It is ready for `custos restore` or `custos join`.");
}

} // namespace

result<std::string> set_login_aside() {
  CUSTOS_TRY(const auto context, context_folder());
  return set_aside(context, new_aside_ending());
}

void add_set_aside_command(command_set& commands, CLI::App* group) {
  auto* const c = commands.command(
      group, "set-aside",
      "Stop this server and rename its data, so that it can be restored or can join again",
      set_server_aside);
  add_yes_flag(c);
}

} // namespace custos::cli

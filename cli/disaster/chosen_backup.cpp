#include "cli/disaster/chosen_backup.hpp"

#include "cli/cluster/site_backup.hpp"
#include "cli/warn.hpp"

namespace custos::cli {

namespace {

result<std::string> newest_backup_in(const std::string& folder) {
  const auto tomorrow = timestamp(runtime::system_clock_source()() + 24 * 3600);
  std::tuple<bool, std::string, std::uint64_t, std::string> newest;
  std::string site;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(folder, failed), end; !failed && at != end;
       at.increment(failed)) {
    if (at->path().extension() != ".custos-backup")
      continue;
    const auto read = read_backup(at->path());
    if (!read)
      warn(at->path().string() + " is skipped: " + read.failure().message);
    if (!read || (*read)->parts.head.about.kind != backup::content_kind::cluster)
      continue;
    const auto& about = (*read)->parts.head.about;
    if (!site.empty() && site != about.name)
      return field_error(errc::invalid_argument, folder,
                         "it has backups of " + site + " and of " + about.name + ". Name a file");
    site = about.name;
    // A date in the future comes from a wrong clock.
    newest =
        std::max(newest, {about.created < tomorrow, about.created, about.revision, at->path()});
  }
  if (failed || site.empty())
    return field_error(errc::not_found, folder,
                       failed ? failed.message() : "it has no backup of a cluster. Name a file");
  return std::get<3>(newest);
}

} // namespace

result<chosen_backup> choose_backup(const std::string& given) {
  auto file = given;
  std::error_code unreadable;
  if (std::filesystem::is_directory(given, unreadable)) {
    CUSTOS_TRY(file, newest_backup_in(given));
  }
  for (const std::string_view ending : {cluster_backup_ending, coordinator_backup_ending})
    if (file.ends_with(ending)) {
      const auto stem = file.substr(0, file.size() - ending.size());
      const auto other = stem + coordinator_backup_ending;
      return chosen_backup{stem + cluster_backup_ending,
                           std::filesystem::exists(other, unreadable) ? other : ""};
    }
  return chosen_backup{file, ""};
}

} // namespace custos::cli

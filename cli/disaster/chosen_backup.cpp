#include "cli/disaster/chosen_backup.hpp"

#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/site_backup.hpp"
#include "cli/disaster/found_backups.hpp"
#include "cli/offsite/backup_store.hpp"
#include "cli/since.hpp"
#include "cli/warn.hpp"

namespace custos::cli {

namespace {

constexpr std::size_t passed_over_shown_max = 10;
/// Each attempt stretches the secret, which takes a second.
constexpr unsigned wrong_secrets_max = 20;
constexpr std::size_t first_downloads = 4;

result<chosen_backup> open_both(const std::string& cluster, const std::string& coordinator,
                                const opener_arguments& with) {
  CUSTOS_TRY(auto opened, open_backup(cluster, with));
  CUSTOS_CHECK(cluster_content_of(opened, cluster));
  chosen_backup out{cluster, opened.head.about,
                    std::get<backup::cluster_content>(std::move(opened.content))};
  if (!coordinator.empty()) {
    auto other = open_coordinator_backup(coordinator, with);
    if (!other) { // Callers report a failure under the name of the cluster's file.
      other.failure().message.insert(0, "its coordinator's file does not open: ");
      return other.failure();
    }
    out.coordinator = std::move(other->content);
    out.coordinator_created = other->created;
  }
  return out;
}

/// Adds the eras of the backups that have the chosen one's name. One that may still run counts only
/// if its coordinator's file opens, because that names the servers that a restore has to ask.
void add_eras(const std::vector<found_backup>& all, const opener_arguments& with,
              chosen_backup& out) {
  const auto add = [&out](const backup::description& about) {
    out.eras[about.cluster_id].merge(about.history ? about.history->era : protocol::era_facts());
  };
  add(out.about);
  std::map<std::string, const found_backup*> latest;
  for (const auto& one : all) {
    const auto& about = one.head.about;
    if (about.name != out.about.name)
      continue;
    add(about);
    if (auto*& known = latest[about.cluster_id];
        !one.coordinator.empty() &&
        (known == nullptr || known->head.about.revision < about.revision))
      known = &one;
  }
  const auto eras = out.eras;
  for (const auto& [id, newest] : latest) {
    const auto has_ended_it = [&id = id](const auto& one) { return one.second.has_ended(id); };
    const bool is_chosen = id == out.about.cluster_id;
    if (!out.coordinator ||
        (is_chosen ? newest == nullptr || newest->head.about.revision <= out.about.revision
                   : std::ranges::any_of(eras, has_ended_it)))
      continue;
    auto opened = newest == nullptr ? make_error(errc::not_found, "")
                                    : open_coordinator_backup(newest->coordinator, with);
    if (opened)
      out.other_inventories.push_back(std::move(opened->content.entries));
    else if (!is_chosen)
      out.eras.erase(id);
  }
}

/// Returns the keys that open a backup, or an empty text if a passphrase does too.
std::string public_recipients_of(const backup::header& head) {
  std::string out;
  for (const auto& one : head.recipients) {
    if (one.how == backup::recipient::way::passphrase)
      return "";
    out += one.thumbprint;
  }
  return out;
}

std::string about_rivals(const std::string& first, const backup_rivals& others) {
  return "the backups are of the clusters " + first + " and " + text::joined(others.ids) +
         ", and none has ended the others. The first is used unless you name a file. " +
         (others.has_foreign_ca
              ? "They were rekeyed separately, so ONE MAY BE A THIEF'S. Compare the ids with "
                "`custos cluster status`, and keep the site's backups in a new place"
          : others.has_older_ca
              ? "It was rekeyed, so no other can end it. If it goes on, run `custos cluster "
                "end-era` "
                "there with each other id. If another does, keep its backups in a new place"
              : "On the site that goes on, run `custos cluster end-era` with each other id");
}

std::string base_name_of(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

/// Only the names of files in a store show their order.
bool may_be_newer(const std::string& file, const std::string& chosen) {
  return era_in_stored_name(file).empty() || era_in_stored_name(chosen).empty() ||
         base_name_of(file) > base_name_of(chosen);
}

std::string about_half(const std::string& file) {
  return "passed over the newer backup " + file + ": the cluster's file is not beside it";
}

/// One search of a folder, which collects its warnings.
class folder_search {
public:
  /// Files are named as if they were below `shown` instead of `folder`.
  folder_search(std::string folder, std::string shown, const opener_arguments& with)
      : folder_(std::move(folder)), shown_(std::move(shown)), with_(with) {}

  result<chosen_backup> choose(bool wants_coordinator) {
    CUSTOS_TRY(auto found, find_backups(folder_, true));
    for (const auto& one : found.unreadable)
      warnings_.push_back(shown(one.field) + " is skipped: " + one.message);
    auto& all = found.clusters;
    CUSTOS_CHECK(keep_one_site(all));
    const auto rivals = sort_newest_first(all);
    if (!rivals.ids.empty())
      warnings_.insert(warnings_.begin(), about_rivals(all.front().head.about.cluster_id, rivals));
    const bool needs_coordinator =
        wants_coordinator &&
        std::ranges::any_of(all, [](const auto& one) { return !one.coordinator.empty(); });
    std::vector<std::string> newer;
    std::optional<error> first_failure;
    for (const auto& one : all) {
      auto opened = open(one, needs_coordinator);
      if (opened) {
        opened->name = shown(opened->name);
        opened->found = all.size();
        if (!found.halves.empty() && found.halves.rbegin()->first >
                                         std::max(one.coordinator_created, one.head.about.created))
          newer.push_back(about_half(shown(found.halves.rbegin()->second)));
        opened->has_newer =
            !newer.empty() || std::ranges::any_of(found.unreadable, [&one](const auto& skipped) {
              return may_be_newer(skipped.field, one.cluster);
            });
        opened->has_rivals = !rivals.ids.empty();
        add_eras(all, with_, *opened);
        warnings_.insert(warnings_.begin(), newer.begin(), newer.end());
        if (rivals.ids.empty())
          note_later_date(all, opened->about);
        return opened;
      }
      passed_over_.insert(era_in_stored_name(one.cluster));
      newer.push_back("passed over the newer backup " + shown(one.cluster) + " of " +
                      one.head.about.created + ": " + opened.failure().message);
      if (!first_failure ||
          (first_failure->code == errc::not_found && opened.failure().code != errc::not_found))
        first_failure =
            field_error(opened.failure().code, shown(one.cluster), opened.failure().message);
    }
    return first_failure.value_or(
        field_error(errc::not_found, shown_,
                    "it has no backup of a site. Copy both files of a backup there, from "
                    "/var/backups/custos on a server or from ~/custos-backups"));
  }

  /// Returns whether a backup of the same era as this file of a store had to be passed over.
  [[nodiscard]] bool has_passed_over_era_of(const std::string& name) const {
    return passed_over_.contains(era_in_stored_name(name));
  }

  void print_warnings() const {
    for (std::size_t i = 0; i < std::min(warnings_.size(), passed_over_shown_max); ++i)
      warn(text::printable(warnings_[i]));
    if (warnings_.size() > passed_over_shown_max)
      warn("and " + std::to_string(warnings_.size() - passed_over_shown_max) + " more such files");
  }

private:
  [[nodiscard]] std::string shown(const std::string& file) const {
    return file.starts_with(folder_) ? shown_ + file.substr(folder_.size()) : file;
  }

  /// The site is that of the folder's own files. Subfolders may have others.
  result<void> keep_one_site(std::vector<found_backup>& all) {
    const bool has_own = !std::ranges::all_of(all, &found_backup::is_in_subfolder);
    std::set<std::string> sites;
    for (const auto& one : all)
      if (!has_own || !one.is_in_subfolder)
        sites.insert(one.head.about.name);
    if (sites.size() > 1)
      return field_error(errc::invalid_argument, shown_,
                         "it has backups of " + *sites.begin() + " and of " + *sites.rbegin() +
                             ". Name a file");
    if (std::erase_if(
            all, [&sites](const auto& one) { return !sites.contains(one.head.about.name); }) != 0)
      warnings_.push_back("passed over the backups of other sites than " + *sites.begin() +
                          " in subfolders");
    return {};
  }

  result<chosen_backup> open(const found_backup& one, bool needs_coordinator) {
    if (needs_coordinator && one.coordinator.empty())
      return make_error(errc::not_found, "the coordinator's file is not beside it. To use it, name "
                                         "it and another one with --coordinator-backup");
    const auto recipients = public_recipients_of(one.head);
    if (wrong_secret_ && (wrong_secrets_ >= wrong_secrets_max || unopened_.contains(recipients)))
      return *wrong_secret_;
    auto opened = open_both(one.cluster, needs_coordinator ? one.coordinator : "", with_);
    if (!opened && opened.failure().code == errc::forbidden) {
      wrong_secret_ = opened.failure();
      ++wrong_secrets_;
      if (!recipients.empty())
        unopened_.insert(recipients);
    }
    return opened;
  }

  /// Explains why the backup with the latest date is not the newest.
  void note_later_date(const std::vector<found_backup>& all, const backup::description& chosen) {
    const auto own = std::ranges::find_if(
        all, [&chosen](const auto& one) { return one.head.about.id == chosen.id; });
    const auto latest = std::ranges::max_element(
        own, all.end(), {}, [](const auto& one) { return one.head.about.created; });
    if (latest != all.end() && latest->head.about.created > chosen.created)
      warnings_.push_back("passed over " + shown(latest->cluster) + ", which is dated " +
                          latest->head.about.created +
                          " but is from earlier in the site's history, or from an ended era");
  }

  const std::string folder_;
  const std::string shown_;
  const opener_arguments& with_;
  std::vector<std::string> warnings_;
  std::optional<error> wrong_secret_;
  unsigned wrong_secrets_ = 0;
  std::set<std::string> unopened_;
  std::set<std::string> passed_over_; ///< Their eras, as era_in_stored_name() returns them.
};

/// Returns the clusters' files in the order of their download, and how many of them come first: the
/// newest few, the newest of each era, and all that the servers have not named.
std::pair<std::vector<std::string>, std::size_t> download_order(std::vector<std::string> names) {
  std::erase_if(names, [](const std::string& one) {
    return !one.ends_with(".custos-backup") || one.ends_with(coordinator_backup_ending);
  });
  std::ranges::sort(names, std::greater(), base_name_of);
  std::vector<std::string> first;
  std::vector<std::string> rest;
  std::set<std::string> eras{""};
  std::size_t rank = 0;
  for (auto& name : names) {
    const auto era = era_in_stored_name(name);
    const bool is_new_era = eras.insert(era).second;
    (era.empty() || rank++ < first_downloads || is_new_era ? first : rest)
        .push_back(std::move(name));
  }
  const auto count = first.size();
  std::ranges::move(rest, std::back_inserter(first));
  return {std::move(first), count};
}

/// Returns the name of the cluster's file, given either file of a backup.
std::string cluster_file_of(std::string file) {
  if (const std::string_view other = coordinator_backup_ending; file.ends_with(other))
    file.replace(file.size() - other.size(), other.size(), cluster_backup_ending);
  return file;
}

result<chosen_backup> open_named(const std::string& given, const opener_arguments& with,
                                 bool wants_coordinator) {
  const auto file = cluster_file_of(given);
  CUSTOS_TRY(auto chosen,
             open_both(file, wants_coordinator ? coordinator_file_beside(file) : "", with));
  const auto folder = std::filesystem::path(file).parent_path();
  // The file may be a pipe, or in a folder that cannot be listed.
  const auto beside = find_backups(folder.empty() ? "." : folder, false);
  add_eras(beside ? beside->clusters : std::vector<found_backup>(), with, chosen);
  return chosen;
}

/// Downloads these clusters' files, and the coordinator's file of each if the store has it.
result<void> fetch_backups(const backup_store& store, const std::set<std::string>& stored,
                           std::span<const std::string> clusters) {
  std::vector<std::string> all(clusters.begin(), clusters.end());
  for (const auto& one : clusters)
    if (auto other = one.substr(0, one.rfind(cluster_backup_ending)) + coordinator_backup_ending;
        stored.contains(other))
      all.push_back(std::move(other));
  return store.fetch(all);
}

result<chosen_backup> choose_in_store(protocol::backup_destination place,
                                      const opener_arguments& with, bool wants_coordinator) {
  if (place.url.starts_with("sftp:") && place.known_hosts.empty())
    warn("without --known-hosts, any server at that address is believed");
  const auto named =
      place.url.ends_with(".custos-backup") ? cluster_file_of(base_name_of(place.url)) : "";
  if (!named.empty())
    place.url.erase(place.url.rfind('/'));
  const auto shown = place.url.substr(0, place.url.find_last_not_of('/') + 1);
  CUSTOS_TRY(const auto store, backup_store::open(place));
  CUSTOS_TRY(const auto names, store->list());
  const std::set<std::string> stored(names.begin(), names.end());
  const auto [order, first] = download_order(names);
  if (order.empty() || (!named.empty() && !stored.contains(named)))
    return field_error(errc::not_found, place.url,
                       "it has no backup " + (named.empty() ? "of a cluster" : named) +
                           ". Check the folder");
  if (!named.empty()) {
    std::vector<std::string> wanted(1, named); // The others show which eras a restore has to end.
    std::ranges::remove_copy(std::span(order).first(first), std::back_inserter(wanted), named);
    CUSTOS_CHECK(fetch_backups(*store, stored, wanted));
    auto chosen = open_named(store->downloads() / named, with, wants_coordinator);
    if (chosen)
      chosen->name = shown + "/" + named;
    return chosen;
  }
  for (std::size_t fetched = 0, wanted = first;; wanted = std::min(order.size(), 4 * wanted)) {
    CUSTOS_CHECK(
        fetch_backups(*store, stored, std::span(order).subspan(fetched, wanted - fetched)));
    fetched = wanted;
    folder_search search(store->downloads(), shown, with);
    auto chosen = search.choose(wants_coordinator);
    // If the newest ones do not open, one that is still missing may be newer than the choice.
    const auto may_be_better = [&](const std::string& one) {
      if (!chosen)
        return chosen.failure().code != errc::invalid_argument;
      return era_in_stored_name(one) == era_in_stored_name(chosen->name)
                 ? base_name_of(one) > base_name_of(chosen->name)
                 : search.has_passed_over_era_of(one);
    };
    if (std::ranges::any_of(std::span(order).subspan(fetched), may_be_better))
      continue;
    search.print_warnings();
    if (!chosen)
      return chosen;
    chosen->found = order.size();
    const auto half = std::find_if(stored.rbegin(), stored.rend(), [&](const std::string& one) {
      return !era_in_stored_name(one).empty() && !stored.contains(cluster_file_of(one)) &&
             one.ends_with(coordinator_backup_ending) && may_be_newer(one, chosen->name);
    });
    if (half != stored.rend()) {
      warn(text::printable(about_half(shown + "/" + *half)));
      chosen->has_newer = true;
    }
    return chosen;
  }
}

} // namespace

CLI::Option* backup_place::add_to(CLI::App* command) {
  store.add_to(command);
  return add_file(
      command, "BACKUP", given,
      "A backup file, or a folder or an sftp:// or s3:// URL whose newest backup is used");
}

result<opened_coordinator_backup> open_coordinator_backup(const std::string& file,
                                                          const opener_arguments& with) {
  CUSTOS_TRY(auto opened, open_backup(file, with));
  auto* const content = std::get_if<backup::coordinator_content>(&opened.content);
  if (content == nullptr)
    return field_error(errc::invalid_argument, file, "expected a coordinator's backup");
  return opened_coordinator_backup{std::move(*content), opened.head.about.created};
}

void warn_of_older_half(const std::string& cluster_created,
                        const std::string& coordinator_created) {
  constexpr std::int64_t usual_gap_s_max = 30;
  const auto older = unix_time_of(coordinator_created);
  if (older && unix_time_of(cluster_created).value_or(0) - *older > usual_gap_s_max)
    warn("this backup has the keys and settings of " + cluster_created +
         ", but the people and the list of hosts of " + coordinator_created +
         ". A restore loses the changes to those since then");
}

result<chosen_backup> choose_backup(const backup_place& place, const opener_arguments& with,
                                    bool wants_coordinator) {
  CUSTOS_CHECK(with.read());
  if (protocol::is_store_url(place.given)) {
    CUSTOS_TRY(const auto destination,
               place.destination ? *place.destination : place.store.destination_at(place.given));
    return choose_in_store(destination, with, wants_coordinator);
  }
  CUSTOS_CHECK(place.store.check_none_given());
  if (std::error_code unreadable; std::filesystem::is_directory(place.given, unreadable)) {
    folder_search search(place.given, place.given, with);
    auto chosen = search.choose(wants_coordinator);
    search.print_warnings();
    return chosen;
  }
  if (std::error_code unreadable; !std::filesystem::exists(place.given, unreadable) && !unreadable)
    return field_error(errc::not_found, place.given,
                       "there is no such file or folder. Copy your backups to this machine, and "
                       "name their folder");
  return open_named(place.given, with, wants_coordinator);
}

} // namespace custos::cli

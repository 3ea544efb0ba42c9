#include "cli/disaster/found_backups.hpp"

#include "adapters/crypto/succession.hpp"
#include "adapters/files/descriptor.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/backup_files.hpp"
#include "cli/cluster/site_backup.hpp"

#include <algorithm>

namespace custos::cli {

namespace {

constexpr std::size_t searched_entries_max = 1'000'000;

/// Reads only the first line, unless that fails: the whole file then gives the better error.
result<backup::header> read_backup_header(const std::string& file) {
  bytes start(backup::header_bytes_max);
  const auto opened = files::open_file(file);
  start.resize((opened ? files::read_into(opened.get(), start) : std::nullopt).value_or(0));
  auto head = backup::parse_header(as_text(start).substr(0, as_text(start).find('\n')));
  if (head && backup::check_signature(*head))
    return head;
  CUSTOS_TRY(const auto whole, read_backup(file));
  return whole->parts.head;
}

/// Mail programs, browsers and Windows change the names of files, so the content decides.
bool is_backup_file(const std::filesystem::path& file) {
  constexpr std::string_view first_member = R"({"about":{)";
  if (file.extension() == ".custos-backup")
    return true;
  // While a backup is written, it has the ending .XXXXXX or one with the process id after its own.
  if (file.stem().stem().extension() == ".custos-backup" ||
      (file.stem().extension() == ".custos-backup" &&
       file.extension().string().size() == sizeof "XXXXXX"))
    return false;
  bytes start(first_member.size());
  const auto opened = files::open_file(file);
  return opened && files::read_into(opened.get(), start) && as_text(start) == first_member;
}

/// Returns the name of a backup's other file, in which the last `from` is replaced, also in
/// capitals.
std::string other_half(const std::string& file, const std::string& from, std::string to) {
  const auto at = text::lower_case(file).rfind("-" + from);
  if (at == std::string::npos || file.find('/', at) != std::string::npos)
    return "";
  if (file[at + from.size()] != from.back())
    std::ranges::transform(to, to.begin(), [](char c) { return static_cast<char>(c - 'a' + 'A'); });
  const auto other = std::string(file).replace(at + 1, from.size(), to);
  std::error_code unreadable;
  return std::filesystem::exists(other, unreadable) ? other : "";
}

void add_found_file(const std::string& file, bool is_in_subfolder, found_backups& out) {
  auto head = read_backup_header(file);
  if (!head)
    out.unreadable.push_back(head.failure());
  if (head && head->about.kind != backup::content_kind::cluster &&
      text::lower_case(file).find(coordinator_backup_ending) != std::string::npos &&
      other_half(file, "coordinator", "cluster").empty())
    out.halves.emplace(head->about.created, file);
  if (!head || head->about.kind != backup::content_kind::cluster)
    return;
  auto& found = out.clusters.emplace_back(
      found_backup{file, coordinator_file_beside(file), *std::move(head), "", is_in_subfolder});
  if (!found.coordinator.empty())
    if (const auto other = read_backup_header(found.coordinator))
      found.coordinator_created = other->about.created;
}

/// Backups with the same cluster id and CA follow each other.
std::string line_of(const found_backup& one) {
  return one.head.about.cluster_id + protocol::era_signer_of(one.head.about.signer);
}

/// What the backups of one cluster under one CA show together.
struct line_of_backups {
  std::string cluster_id;
  crypto::certificate ca;
  std::optional<backup::place_in_history> history; ///< Backups of earlier releases have none.
  std::string created;                             ///< The latest date.
  std::int64_t lines_before = 0;                   ///< So many others come first.
  bool is_replaced = false;                        ///< Another line has certainly taken its place.

  [[nodiscard]] bool has_ca_of(const line_of_backups& other) const {
    return protocol::era_signer_of(ca) == protocol::era_signer_of(other.ca);
  }
  [[nodiscard]] bool has_ended(const line_of_backups& other) const {
    return history && history->era.has_ended(other.cluster_id);
  }
  /// A higher number proves nothing, because the holder of an old backup can rekey too.
  [[nodiscard]] bool is_rekey_of(const line_of_backups& other) const {
    if (crypto::rekey_number(ca) <= crypto::rekey_number(other.ca))
      return false;
    if (!history)
      return !other.history;
    return std::ranges::any_of(crypto::follow_links({other.ca}, history->links),
                               [this](const auto& one) {
                                 return protocol::era_signer_of(one) == protocol::era_signer_of(ca);
                               });
  }
};

std::map<std::string, line_of_backups> lines_of(const std::vector<found_backup>& all) {
  std::map<std::string, line_of_backups> out;
  for (const auto& one : all) {
    const auto& about = one.head.about;
    auto& line = out[line_of(one)];
    line.cluster_id = about.cluster_id;
    line.ca = about.signer;
    if (about.history && line.history)
      line.history->era.merge(about.history->era);
    else if (about.history)
      line.history = about.history;
    line.created = std::max(line.created, about.created);
  }
  for (auto& [name, line] : out)
    for (const auto& [other_name, other] : out) {
      const bool is_rekeyed = other.is_rekey_of(line);
      // Two eras that have ended each other under one CA remain rivals.
      const bool is_ended = other.has_ended(line) &&
                            (is_rekeyed || (other.has_ca_of(line) && !line.has_ended(other)));
      line.lines_before += is_rekeyed || is_ended ? 1 : 0;
      line.is_replaced =
          line.is_replaced || is_ended || (is_rekeyed && other.cluster_id == line.cluster_id);
    }
  return out;
}

} // namespace

std::string coordinator_file_beside(const std::string& cluster) {
  return other_half(cluster, "cluster", "coordinator");
}

result<found_backups> find_backups(const std::filesystem::path& folder, bool with_subfolders) {
  found_backups out;
  std::size_t entries = 0;
  std::vector<std::filesystem::path> waiting{folder};
  while (!waiting.empty()) {
    const auto current = std::move(waiting.back());
    waiting.pop_back();
    std::error_code failed;
    for (std::filesystem::directory_iterator at(current, failed), end; !failed && at != end;
         at.increment(failed)) {
      if (++entries > searched_entries_max)
        return field_error(errc::too_large, folder, "it has over a million files. Name a backup");
      if (std::error_code gone; at->is_directory(gone)) {
        if (with_subfolders && at->is_symlink(gone))
          out.unreadable.push_back(
              field_error(errc::not_found, at->path(), "it is a link to a folder"));
        else if (with_subfolders)
          waiting.push_back(at->path());
      } else if (!at->is_other(gone) && is_backup_file(at->path())) {
        add_found_file(at->path(), current != folder, out);
      }
    }
    if (failed && current == folder)
      return field_error(errc::not_found, folder, failed.message());
    if (failed)
      out.unreadable.push_back(field_error(errc::not_found, current, failed.message()));
  }
  return out;
}

backup_rivals sort_newest_first(std::vector<found_backup>& all) {
  const auto lines = lines_of(all);
  const auto rank_of = [&lines](const found_backup& one) {
    const auto& about = one.head.about;
    const auto& [name, line] = *lines.find(line_of(one));
    return std::tuple(-line.lines_before, line.created, name, about.revision,
                      about.history ? about.history->position : 0, one.coordinator_created,
                      about.created, one.cluster);
  };
  std::map<std::string, decltype(rank_of(all.front()))> ranks;
  for (const auto& one : all)
    ranks[one.cluster] = rank_of(one);
  std::ranges::sort(all, [&ranks](const auto& a, const auto& b) {
    return ranks.at(a.cluster) > ranks.at(b.cluster);
  });
  backup_rivals rivals;
  for (const auto& [name, line] : lines)
    if (const auto& top = lines.at(line_of(all.front())); &line != &top && !line.is_replaced) {
      rivals.ids.push_back(line.cluster_id);
      rivals.has_older_ca = rivals.has_older_ca || top.is_rekey_of(line);
      rivals.has_foreign_ca =
          rivals.has_foreign_ca || !(top.has_ca_of(line) || top.is_rekey_of(line));
    }
  return rivals;
}

} // namespace custos::cli

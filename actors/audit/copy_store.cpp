#include "actors/audit/copy_store.hpp"

#include <algorithm>

namespace custos::audit {

namespace {

/// Several coordinators can share a certificate, and then write to several copies of one log.
constexpr std::ptrdiff_t open_copies_per_log_max = 4;

/// Returns the names of the subdirectories. A directory that does not exist has none.
result<std::vector<std::string>> subdirectories_of(const std::filesystem::path& directory) {
  std::vector<std::string> names;
  std::error_code failed;
  for (std::filesystem::directory_iterator it(directory, failed), end; !failed && it != end;
       it.increment(failed))
    if (std::error_code vanished; it->is_directory(vanished))
      names.push_back(it->path().filename().string());
  if (failed && failed != std::errc::no_such_file_or_directory)
    return make_error(errc::storage_failure,
                      "reading directory " + directory.string() + " failed: " + failed.message());
  std::ranges::sort(names);
  return names;
}

result<std::uint64_t> first_record_in(const std::filesystem::path& directory) {
  constexpr std::size_t start_bytes = 64;
  CUSTOS_TRY(const auto files, log_files(directory));
  if (files.empty())
    return std::uint64_t{0};
  CUSTOS_TRY(const auto fd, open_for_reading(files.front()));
  CUSTOS_TRY(const auto start, read_at(fd, 0, start_bytes, files.front()));
  if (!start.empty() && sequence_of(start) == 0)
    return corrupted(files.front().string() + " does not begin with a record");
  return sequence_of(start);
}

std::string name_of_copy(const std::string& log, std::uint32_t copy) {
  return "copy " + std::to_string(copy) + " of the audit log of " + log;
}

/// Stops at the first line that cannot be appended. That is an error only if it is the first line.
result<void> append_intact_lines(audit_log& to, std::string_view lines) {
  for (bool is_first = true; !lines.empty(); is_first = false) {
    const auto end = lines.find('\n');
    auto added = end == std::string_view::npos
                     ? make_error(errc::malformed, "expected a line feed after each record")
                     : to.append_copied(lines.substr(0, end));
    if (!added && is_first)
      return added;
    if (!added)
      break;
    lines.remove_prefix(end + 1);
    if (to.needs_sync())
      CUSTOS_CHECK(to.sync());
  }
  return to.sync();
}

} // namespace

std::filesystem::path copy_store::directory_of(const std::string& log, std::uint32_t copy) const {
  return directory_ / log / std::to_string(copy);
}

result<std::vector<std::string>> copy_store::log_names() const {
  CUSTOS_TRY(auto names, subdirectories_of(directory_));
  std::erase_if(names, [](const std::string& name) { return !check_log_name(name); });
  return names;
}

result<void> copy_store::open(kept_copy& kept) {
  auto& siblings = logs_[kept.summary.log];
  if (std::ranges::count_if(siblings, [](const auto& one) {
        return one.second.files.has_value();
      }) >= open_copies_per_log_max)
    for (auto& [number, other] : siblings)
      other.files.reset();
  log_limits limits;
  limits.file_bytes_max = limits_.file_bytes_max;
  CUSTOS_TRY(kept.files,
             audit_log::open_copy(directory_of(kept.summary.log, kept.summary.copy), limits));
  kept.summary.last = kept.files->head();
  kept.summary.problem.clear();
  return {};
}

/// Updates `logs_` from the disk, where an administrator may have added or removed copies.
result<void> copy_store::scan(const std::string& log) {
  CUSTOS_TRY(const auto names, subdirectories_of(directory_ / log));
  auto& copies = logs_[log];
  std::erase_if(copies, [&names](const auto& one) {
    return !std::ranges::binary_search(names, std::to_string(one.first));
  });
  for (const auto& name : names) {
    const auto number = copy_number_of(name);
    if (!number)
      continue; // The store did not make this directory.
    auto& kept = copies[*number];
    if (kept.summary.copy != 0 && kept.summary.problem.empty())
      continue;
    kept.summary = {log, *number, 0, {}};
    if (const auto opened = open(kept); !opened)
      kept.summary.problem = opened.failure().message;
    kept.files.reset();
  }
  if (copies.empty())
    logs_.erase(log);
  return {};
}

result<std::vector<copy_summary>> copy_store::list(const std::string& log) {
  std::vector<std::string> names{log};
  if (log.empty()) {
    CUSTOS_TRY(names, log_names());
  }
  const std::lock_guard guard(mutex_);
  std::vector<copy_summary> out;
  for (const auto& name : names) {
    CUSTOS_CHECK(check_log_name(name));
    CUSTOS_CHECK(scan(name));
    if (!logs_.contains(name))
      continue;
    for (auto& [number, kept] : logs_[name]) {
      // The first record changes when files are archived.
      const auto first = first_record_in(directory_of(name, number));
      if (!first && kept.summary.problem.empty())
        kept.summary.problem = first.failure().message;
      kept.summary.first =
          kept.summary.problem.empty() ? std::min(*first, kept.summary.last.sequence) : 0;
      out.push_back(kept.summary);
    }
  }
  return out;
}

result<void> copy_store::check_free_space() const {
  std::error_code failed;
  const auto disk = std::filesystem::space(directory_, failed);
  if (failed)
    return make_error(errc::storage_failure, "finding the free space in " + directory_.string() +
                                                 " failed: " + failed.message());
  const auto reserve =
      std::min<std::uint64_t>(limits_.reserve_bytes_max, disk.capacity / limits_.reserve_divisor);
  if (disk.available > reserve)
    return {};
  return make_error(errc::storage_failure,
                    "the disk of " + directory_.string() + " has less than " +
                        std::to_string(reserve >> 20U) +
                        " MiB free, so no more audit records are copied to it; free up space, for "
                        "example with `custos audit archive`");
}

result<copy_store::kept_copy*> copy_store::find_or_create(const std::string& log,
                                                          std::uint32_t copy, bool must_exist) {
  CUSTOS_CHECK(scan(log));
  const auto known = logs_.find(log);
  const bool is_new_log = known == logs_.end();
  if (!is_new_log && known->second.contains(copy))
    return &known->second[copy];
  if (must_exist || copy != (is_new_log ? 1 : known->second.rbegin()->first + 1))
    return make_error(errc::revision_conflict, "there is no " + name_of_copy(log, copy));
  CUSTOS_TRY(const auto names, log_names());
  if (is_new_log && names.size() >= copied_logs_max)
    return make_error(errc::too_large, directory_.string() + " has copies of " +
                                           std::to_string(copied_logs_max) +
                                           " logs, which is the limit; move old ones away");
  if (!is_new_log && known->second.size() >= limits_.copies_max)
    return make_error(errc::too_large, (directory_ / log).string() + " has " +
                                           std::to_string(limits_.copies_max) +
                                           " copies, which is the limit; move old ones away");
  CUSTOS_CHECK(make_directory(directory_of(log, copy)));
  for (const auto& parent : {directory_ / log, directory_, directory_.parent_path()})
    CUSTOS_CHECK(sync_directory(parent));
  auto& kept = logs_[log][copy];
  kept.summary = {log, copy, 0, {}};
  return &kept;
}

result<copy_summary> copy_store::append(const std::string& log, std::uint32_t copy,
                                        std::string_view lines, bool continues) {
  CUSTOS_CHECK(check_log_name(log));
  if (const auto first = read_line(lines.substr(0, lines.find('\n'))); !first)
    return field_error(errc::malformed, "body", first.failure().message);
  const std::lock_guard guard(mutex_);
  CUSTOS_CHECK(make_directory(directory_));
  CUSTOS_CHECK(check_free_space());
  CUSTOS_TRY(auto* const kept, find_or_create(log, copy, continues));
  if (!kept->files)
    CUSTOS_CHECK(open(*kept));
  if (kept->summary.last.sequence == 0)
    kept->summary.first = sequence_of(lines);
  auto appended = append_intact_lines(*kept->files, lines);
  kept->summary.last = kept->files->head();
  if (appended)
    return kept->summary;
  auto failure = std::move(appended).failure();
  failure.message = name_of_copy(log, copy) + ": " + failure.message;
  return failure;
}

result<record_page> copy_store::read(const std::string& log, std::uint32_t copy,
                                     const record_query& query) {
  CUSTOS_CHECK(check_log_name(log));
  std::uint64_t through = 0;
  {
    const std::lock_guard guard(mutex_);
    CUSTOS_CHECK(scan(log));
    if (!logs_.contains(log) || !logs_[log].contains(copy))
      return make_error(errc::not_found, "this node has no " + name_of_copy(log, copy));
    const auto& summary = logs_[log][copy].summary;
    if (!summary.problem.empty())
      return corrupted(summary.problem);
    through = summary.last.sequence;
  }
  return read_page(directory_of(log, copy), query, through);
}

} // namespace custos::audit

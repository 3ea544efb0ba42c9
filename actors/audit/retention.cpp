#include "actors/audit/retention.hpp"

#include "actors/audit/copies.hpp"
#include "actors/audit/log_files.hpp"
#include "actors/audit/reading.hpp"

#include <algorithm>
#include <ctime>
#include <unistd.h>

namespace custos::audit {

namespace {

using path_list = std::vector<std::filesystem::path>;

/// The times of a file's first and last record, in order. Either may come from a wrong clock.
struct written_between {
  std::int64_t earlier = 0;
  std::int64_t later = 0;
};

result<written_between> times_of_file(const std::filesystem::path& file) {
  CUSTOS_TRY(const auto fd, open_for_reading(file));
  CUSTOS_TRY(const auto head, read_at(fd, 0, line_bytes_max + 1, file));
  CUSTOS_TRY(auto tail, read_tail(fd, line_bytes_max + 2, file));
  if (tail.ends_with('\n'))
    tail.pop_back();
  const auto first = time_of_line(head.substr(0, head.find('\n')));
  const auto last = time_of_line(tail.substr(tail.rfind('\n') + 1));
  if (!first || !last)
    return corrupted(file.string() + " does not begin and end with a record. Move it away");
  return written_between{std::min(*first, *last), std::max(*first, *last)};
}

result<path_list> log_folders_in(const std::filesystem::path& data_dir) {
  path_list out{data_dir / "audit"};
  std::error_code failed;
  for (std::filesystem::recursive_directory_iterator at(data_dir / "audit-copies", failed), end;
       !failed && at != end; at.increment(failed))
    if (at.depth() == 1 && copy_number_of(at->path().filename().string()))
      out.push_back(at->path());
  if (failed && failed != std::errc::no_such_file_or_directory)
    return field_error(errc::storage_failure, data_dir / "audit-copies", failed.message());
  return out;
}

result<void> delete_oldest(const path_list& full, std::int64_t before, std::int64_t now,
                           const std::function<void(const std::filesystem::path&)>& deleted) {
  for (std::size_t i = 0; i + 1 < full.size(); ++i) {
    CUSTOS_TRY(const auto written, times_of_file(full[i]));
    CUSTOS_TRY(const auto next, times_of_file(full[i + 1]));
    // A date in the future is wrong, and must not stop the pruning for years.
    if ((written.later > now ? next.later : written.later) >= before)
      break;
    if (::unlink(full[i].c_str()) != 0)
      return storage_error("removing", full[i]);
    deleted(full[i]);
    CUSTOS_CHECK(sync_directory(full[i].parent_path()));
  }
  return {};
}

} // namespace

result<std::int64_t> time_of_line(std::string_view line) {
  CUSTOS_TRY(const auto logged, record_of(line));
  std::tm utc{};
  if (::strptime(logged.time.c_str(), "%Y-%m-%dT%H:%M:%S", &utc) == nullptr)
    return corrupted("a record has no valid time");
  return std::int64_t{::timegm(&utc)};
}

result<void> prune_logs(const std::filesystem::path& data_dir, std::uint32_t keep_days,
                        std::int64_t now,
                        const std::function<void(const std::filesystem::path&)>& deleted) {
  CUSTOS_TRY(const auto folders, log_folders_in(data_dir));
  result<void> outcome;
  std::vector<path_list> logs;
  std::int64_t reached = 0;
  for (const auto& folder : folders) {
    auto view = view_of_log(folder);
    if (view && view->full.empty())
      continue;
    const auto newest = view ? times_of_file(view->full.back()) : view.failure();
    if (!newest) {
      outcome = newest.failure();
      continue;
    }
    reached = std::max(reached, newest->earlier);
    logs.push_back(std::move(view->full));
  }
  const auto before = std::min(now, reached) - std::int64_t{keep_days} * 24 * 3600;
  for (const auto& full : logs)
    if (auto pruned = delete_oldest(full, before, now, deleted); !pruned)
      outcome = std::move(pruned);
  return outcome;
}

} // namespace custos::audit

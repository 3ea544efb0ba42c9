#include "actors/audit/record_run.hpp"

#include "actors/audit/log_files.hpp"

#include <algorithm>

namespace custos::audit {

namespace {

/// Returns the run that begins with the first line of `text`, whose link is `first`.
record_run run_from(std::string_view text, const chain_link& first, std::uint64_t through) {
  text = text.substr(0, run_bytes_max);
  const auto first_line = text.substr(0, text.find('\n'));
  auto last_line = first_line;
  auto size = first_line.size() + 1;
  for (auto number = first.head.sequence + 1; number <= through; ++number) {
    const auto end = text.find('\n', size);
    if (end == std::string_view::npos || sequence_of(text.substr(size)) != number)
      break;
    last_line = text.substr(size, end - size);
    size = end + 1;
  }
  if (const auto last = read_line(last_line))
    return {std::string(text.substr(0, size)), first, last->head};
  return {std::string(first_line) + '\n', first, first.head};
}

/// Returns nullopt if the file has no intact record in the range.
result<std::optional<record_run>> run_in(const descriptor& fd, const std::filesystem::path& name,
                                         std::uint64_t after, std::uint64_t through) {
  CUSTOS_TRY(const auto size, size_of(fd, name));
  CUSTOS_TRY(auto offset, offset_before_record(fd, name, after));
  while (offset < size) {
    const auto wanted = std::min<std::uint64_t>(size - offset, run_bytes_max + chunk_bytes);
    CUSTOS_TRY(const auto chunk, read_at(fd, offset, static_cast<std::size_t>(wanted), name));
    std::size_t begin = 0;
    for (std::size_t end = 0; (end = chunk.find('\n', begin)) != std::string::npos;
         begin = end + 1) {
      const auto line = std::string_view(chunk).substr(begin, end - begin);
      if (const auto number = sequence_of(line); number <= after || number > through)
        continue;
      if (const auto link = read_line(line))
        return std::optional(run_from(std::string_view(chunk).substr(begin), *link, through));
    }
    offset += begin == 0 ? wanted : begin;
  }
  return std::optional<record_run>();
}

} // namespace

result<record_run> read_run(const std::filesystem::path& directory, std::uint64_t after,
                            std::uint64_t through) {
  CUSTOS_TRY(const auto log, view_of_log(directory));
  for (const auto& file : log.full) {
    // The last full file is still written if no new file could be begun.
    if (last_sequence_of(file) <= after && (log.newest || &file != &log.full.back()))
      continue;
    const auto fd = open_for_reading(file);
    if (!fd && fd.failure().code == errc::not_found)
      continue; // It has just been archived.
    if (!fd)
      return fd.failure();
    CUSTOS_TRY(auto run, run_in(*fd, file, after, through));
    if (run)
      return *std::move(run);
  }
  if (log.newest) {
    CUSTOS_TRY(auto run, run_in(log.newest, directory / active_file_name, after, through));
    if (run)
      return *std::move(run);
  }
  return make_error(errc::not_found, directory.string() + " has no intact record after record " +
                                         std::to_string(after) + "; run `custos audit verify`");
}

result<bool> passes_through(const std::filesystem::path& directory, const chain_head& head,
                            std::uint64_t through) {
  if (head.sequence == 0 || head.sequence > through)
    return false;
  CUSTOS_TRY(const auto run, read_run(directory, head.sequence - 1, through));
  return run.first.head == head ||
         chain_head{run.first.head.sequence - 1, run.first.previous} == head;
}

} // namespace custos::audit

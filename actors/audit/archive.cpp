#include "actors/audit/archive.hpp"

#include "actors/audit/log_files.hpp"
#include "actors/audit/verification.hpp"

#include <algorithm>
#include <unistd.h>

namespace custos::audit {

namespace {

result<void> write_copy(const std::filesystem::path& file, const std::filesystem::path& copy) {
  CUSTOS_TRY(const auto from, open_for_reading(file));
  CUSTOS_TRY(const auto to, open_for_append(copy));
  for (std::uint64_t offset = 0;;) {
    CUSTOS_TRY(const auto chunk, read_at(from, offset, chunk_bytes, file));
    if (chunk.empty())
      break;
    CUSTOS_CHECK(write_all(to, chunk, copy));
    offset += chunk.size();
  }
  if (::fsync(to.get()) != 0)
    return storage_error("syncing", copy);
  return {};
}

/// Under its name only when it is whole and on the disk.
result<void> copy_whole(const std::filesystem::path& file, const std::filesystem::path& copy) {
  const std::filesystem::path part = copy.string() + ".part";
  std::error_code failed;
  std::filesystem::remove(part, failed); // of a run that was cut short
  if (auto written = write_copy(file, part); !written) {
    std::filesystem::remove(part, failed);
    return written;
  }
  if (::rename(part.c_str(), copy.c_str()) != 0)
    return storage_error("renaming", part);
  return sync_directory(copy.parent_path());
}

/// The hash of the last record covers all before it.
result<bool> is_copied(const std::filesystem::path& file, const std::filesystem::path& copy) {
  const auto there = open_for_reading(copy);
  if (!there && there.failure().code == errc::not_found)
    return false;
  if (!there)
    return there.failure();
  CUSTOS_TRY(const auto here, open_for_reading(file));
  CUSTOS_TRY(const auto own_end, read_tail(here, line_bytes_max, file));
  CUSTOS_TRY(const auto its_end, read_tail(*there, line_bytes_max, copy));
  if (own_end != its_end)
    return make_error(errc::already_exists,
                      copy.string() +
                          " is of another log: expected an archive of its own for each");
  return true;
}

/// The files, behind the newest one that is in the archive already, are one signed chain.
result<archived_records> verify_next(const std::vector<std::filesystem::path>& files,
                                     std::vector<std::filesystem::path> archived) {
  std::erase_if(archived, [&files](const auto& known) {
    return std::any_of(files.begin(), files.end(),
                       [&known](const auto& f) { return f.filename() == known.filename(); });
  });
  auto chain = files;
  if (!archived.empty())
    chain.insert(chain.begin(), archived.back());
  verify_demands demands;
  demands.checkpoints = true;
  CUSTOS_TRY(const auto found, verify_files(chain, verification({}, demands)));
  if (found.newest->head.sequence + 1 != found.last.sequence)
    return corrupted(files.back().string() + " does not end with a checkpoint");
  return archived_records{files.size(), found.last.sequence};
}

} // namespace

result<archived_records> archive_log(const std::filesystem::path& log,
                                     const std::filesystem::path& archive, std::size_t keep) {
  CUSTOS_TRY(auto view, view_of_log(log));
  auto& files = view.full;
  files.resize(files.size() - std::min(files.size(), std::max<std::size_t>(keep, 1)));
  if (files.empty())
    return archived_records{};
  CUSTOS_CHECK(make_directory(archive));
  std::error_code failed;
  if (std::filesystem::equivalent(log, archive, failed) ||
      std::filesystem::exists(archive / active_file_name, failed))
    return make_error(errc::invalid_argument,
                      archive.string() + " is a log that is written: expected another directory");
  CUSTOS_TRY(const auto alone, lock_directory(archive));
  CUSTOS_TRY(auto archived, log_files(archive));
  CUSTOS_TRY(const auto moved, verify_next(files, std::move(archived)));
  for (const auto& file : files) {
    const auto copy = archive / file.filename();
    CUSTOS_TRY(const bool copied, is_copied(file, copy));
    if (!copied)
      CUSTOS_CHECK(copy_whole(file, copy));
    if (::unlink(file.c_str()) != 0)
      return storage_error("removing", file);
  }
  CUSTOS_CHECK(sync_directory(log));
  return moved;
}

} // namespace custos::audit

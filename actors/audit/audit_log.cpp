#include "actors/audit/audit_log.hpp"

#include "actors/audit/log_files.hpp"
#include "actors/audit/marks.hpp"
#include "adapters/jose/jose.hpp"

#include <algorithm>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

namespace custos::audit {

namespace {

/// Looked at from the end of a file: the last finished line, and behind it what power loss left of
/// a group of records that was being written.
constexpr std::size_t tail_bytes_max = 2 * group_bytes_max + 2 * line_bytes_max;

/// Where a file's chain stands, and how many octets of an unfinished line follow.
struct file_end {
  std::optional<chain_head> head; ///< empty: there is no finished line
  bool is_signed = false;         ///< by the last finished line
  std::uint64_t unfinished_bytes = 0;
};

result<file_end> end_of(const descriptor& fd, const std::filesystem::path& name) {
  const auto damaged = [&name](const std::string& how) {
    return make_error(errc::corrupted, "the last record of " + name.string() + " is damaged: " +
                                           how + "; move the log away to begin a new one");
  };
  CUSTOS_TRY(const auto size, size_of(fd, name));
  CUSTOS_TRY(const auto tail, read_tail(fd, tail_bytes_max, name));
  const bool whole = tail.size() == size;
  file_end end;
  const auto last_feed = tail.rfind('\n');
  if (last_feed == std::string::npos) {
    if (!whole)
      return damaged("it does not end");
    end.unfinished_bytes = size;
    return end;
  }
  end.unfinished_bytes = tail.size() - last_feed - 1;
  const auto before = last_feed == 0 ? std::string::npos : tail.rfind('\n', last_feed - 1);
  if (before == std::string::npos && !whole)
    return damaged("it is too long");
  const auto begin = before == std::string::npos ? 0 : before + 1;
  const auto line = std::string_view(tail).substr(begin, last_feed - begin);
  auto link = read_line(line);
  if (!link)
    return damaged(link.failure().message);
  end.head = link->head;
  end.is_signed = is_checkpoint(line);
  return end;
}

/// The end of the newest full file; nothing if there is none.
result<file_end> end_of_full_files(const std::filesystem::path& directory) {
  CUSTOS_TRY(auto files, log_files(directory));
  std::erase(files, directory / active_file_name);
  while (!files.empty()) {
    CUSTOS_TRY(const auto fd, open_for_append(files.back()));
    CUSTOS_TRY(const auto end, end_of(fd, files.back()));
    if (end.head)
      return end;
    files.pop_back();
  }
  return file_end{};
}

result<void> cut(const descriptor& fd, std::uint64_t size, const std::filesystem::path& name) {
  if (::ftruncate(fd.get(), static_cast<off_t>(size)) != 0 || ::fdatasync(fd.get()) != 0)
    return storage_error("cutting back", name);
  return {};
}

} // namespace

result<void> audit_log::find_end() {
  CUSTOS_TRY(size_, size_of(file_, active_));
  CUSTOS_TRY(auto end, end_of(file_, active_));
  if (end.unfinished_bytes != 0) {
    size_ -= end.unfinished_bytes;
    CUSTOS_CHECK(cut(file_, size_, active_));
  }
  if (!end.head) {
    CUSTOS_TRY(end, end_of_full_files(directory_));
  }
  durable_ = head_ = end.head.value_or(chain_head{});
  if (end.is_signed)
    signed_through_ = durable_signed_through_ = head_.sequence;
  return {};
}

std::uint64_t audit_log::append(const audit_record& record, std::int64_t now,
                                std::size_t detail_max) {
  buffer_ += next_line(record, now, head_, detail_max);
  last_time_ = now;
  return head_.sequence;
}

result<void> audit_log::append_checkpoint(std::int64_t now) {
  const auto by = identity_();
  CUSTOS_TRY(auto jws, sign_checkpoint(by, head_, now));
  signed_through_ = append(checkpoint_record(by, std::move(jws)), now, jose::token_bytes_max);
  return {};
}

result<void> audit_log::write_buffer() {
  if (dirty_)
    CUSTOS_CHECK(cut(file_, size_, active_));
  dirty_ = true;
  CUSTOS_CHECK(write_all(file_, buffer_, active_));
  if (::fdatasync(file_.get()) != 0)
    return storage_error("syncing", active_);
  dirty_ = false;
  size_ += buffer_.size();
  durable_ = head_;
  durable_signed_through_ = signed_through_;
  return {};
}

/// Writes the buffer, or forgets it.
result<void> audit_log::flush() {
  auto written = write_buffer();
  buffer_.clear();
  if (!written) {
    head_ = durable_;
    signed_through_ = durable_signed_through_;
  }
  return written;
}

result<void> audit_log::rotate() {
  if (identity_ && signed_through_ != head_.sequence) {
    CUSTOS_CHECK(append_checkpoint(last_time_));
    CUSTOS_CHECK(flush());
  }
  std::error_code failed;
  // Not there: an earlier attempt got this far, and we still write to the renamed file.
  if (std::filesystem::exists(active_, failed)) {
    const auto full = directory_ / full_file_name(durable_.sequence);
    if (::renameat2(AT_FDCWD, active_.c_str(), AT_FDCWD, full.c_str(), RENAME_NOREPLACE) != 0)
      return storage_error("renaming", active_);
  }
  CUSTOS_TRY(auto next, open_for_append(active_));
  CUSTOS_CHECK(sync_directory(directory_));
  file_ = std::move(next);
  size_ = 0;
  return {};
}

bool audit_log::has_spare_room() const {
  struct statvfs disk {};
  if (::fstatvfs(file_.get(), &disk) != 0)
    return false;
  const std::uint64_t size = disk.f_blocks * disk.f_frsize;
  return disk.f_bavail * disk.f_frsize > std::min(limits_.reserve_bytes_max, size / 10);
}

result<std::uint64_t> audit_log::open_files(std::filesystem::path directory, log_limits limits) {
  directory_ = std::move(directory);
  active_ = directory_ / active_file_name;
  limits_ = limits;
  CUSTOS_CHECK(make_directory(directory_));
  CUSTOS_TRY(lock_, lock_directory(directory_));
  CUSTOS_TRY(file_, open_for_append(active_));
  CUSTOS_CHECK(sync_directory(directory_));
  CUSTOS_TRY(const auto found, size_of(file_, active_));
  CUSTOS_CHECK(find_end());
  return found - size_;
}

result<audit_log> audit_log::open_copy(std::filesystem::path directory, log_limits limits) {
  audit_log log;
  log.is_copy_ = true;
  // An unfinished line was never acknowledged, so the sender will repeat it.
  CUSTOS_CHECK(log.open_files(std::move(directory), limits));
  // A process that was killed may have left lines that are not synced, and they will now count.
  if (::fdatasync(log.file_.get()) != 0)
    return storage_error("syncing", log.active_);
  return log;
}

result<void> audit_log::append_copied(std::string_view line) {
  CUSTOS_TRY(const auto link, read_line(line));
  if (head_.sequence != 0 && head_ != chain_head{link.head.sequence - 1, link.previous})
    return make_error(errc::revision_conflict, "record " + std::to_string(link.head.sequence) +
                                                   " does not continue record " +
                                                   std::to_string(head_.sequence));
  buffer_.append(line) += '\n';
  head_ = link.head;
  if (size_ + buffer_.size() >= limits_.file_bytes_max && is_checkpoint(line))
    signed_through_ = head_.sequence;
  return {};
}

result<audit_log> audit_log::open(std::filesystem::path directory, std::int64_t now,
                                  log_limits limits, log_identity_source identity) {
  audit_log log;
  log.identity_ = std::move(identity);
  CUSTOS_TRY(const auto lost, log.open_files(std::move(directory), limits));
  // Anyone who could write the file may have added them, and the next checkpoint covers them.
  if (log.identity_ && log.unsigned_records() != 0)
    log.append({"audit", "", unvouched_action, std::string(active_file_name), "ok",
                "the records since the last checkpoint were not signed when the server stopped"},
               now);
  if (lost != 0)
    log.append({"audit", "", "audit.recover", std::string(active_file_name), "ok",
                std::to_string(lost) + " octets of records that were never acknowledged cut off"},
               now);
  if (log.identity_ && (log.unsigned_records() != 0 || log.head_.sequence == 0))
    CUSTOS_CHECK(log.append_checkpoint(now));
  CUSTOS_CHECK(log.sync());
  return log;
}

result<void> audit_log::sync() {
  if (buffer_.empty())
    return {};
  CUSTOS_CHECK(flush());
  if (is_file_complete(size_)) {
    // The records are safe whether this works or not; the next sync tries again.
    const auto rotated = rotate();
    rotation_failure_ = rotated ? std::nullopt : std::optional(rotated.failure());
  }
  return {};
}

} // namespace custos::audit

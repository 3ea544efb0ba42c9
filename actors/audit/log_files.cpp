#include "actors/audit/log_files.hpp"

#include "actors/audit/chain.hpp"
#include "adapters/files/files.hpp"

#include <algorithm>
#include <charconv>
#include <sys/stat.h>

namespace custos::audit {

namespace {

constexpr std::string_view full_prefix = "audit-";
constexpr std::string_view full_suffix = ".jsonl";
constexpr std::size_t sequence_digits = 20; // all of 64 bits, so that names sort as numbers do
constexpr unsigned file_mode = 0640;

} // namespace

std::uint64_t last_sequence_of(const std::filesystem::path& full_file) {
  const auto name = full_file.filename().string();
  if (name.size() != full_prefix.size() + sequence_digits + full_suffix.size() ||
      !name.starts_with(full_prefix) || !name.ends_with(full_suffix))
    return 0;
  std::uint64_t number = 0;
  const auto* const begin = name.data() + full_prefix.size();
  const auto [stop, failed] = std::from_chars(begin, begin + sequence_digits, number);
  return failed == std::errc{} && stop == begin + sequence_digits ? number : 0;
}

std::string full_file_name(std::uint64_t last_sequence) {
  const auto number = std::to_string(last_sequence);
  return std::string(full_prefix) + std::string(sequence_digits - number.size(), '0') + number +
         std::string(full_suffix);
}

error storage_error(std::string_view doing, const std::filesystem::path& what) {
  const bool full = errno == ENOSPC || errno == EDQUOT;
  const auto reason = files::reason();
  return make_error(errc::storage_failure, (full ? "disk full: " : "") + std::string(doing) + " " +
                                               what.string() + " failed: " + reason);
}

result<std::vector<std::filesystem::path>> log_files(const std::filesystem::path& directory) {
  std::vector<std::filesystem::path> files;
  std::error_code failed;
  bool active = false;
  for (std::filesystem::directory_iterator it(directory, failed), end; !failed && it != end;
       it.increment(failed)) {
    const auto name = it->path().filename().string();
    if (last_sequence_of(it->path()) != 0)
      files.push_back(it->path());
    active = active || name == active_file_name;
  }
  if (failed)
    return make_error(errc::storage_failure,
                      "reading directory " + directory.string() + " failed: " + failed.message());
  std::sort(files.begin(), files.end());
  if (active)
    files.push_back(directory / active_file_name);
  return files;
}

result<void> make_directory(const std::filesystem::path& directory) {
  if (const auto failed = files::make_folders(directory))
    return make_error(errc::storage_failure,
                      "creating directory " + directory.string() + " failed: " + failed.message());
  return {};
}

result<descriptor> open_for_append(const std::filesystem::path& file) {
  auto fd = files::open_file(file, O_RDWR | O_APPEND | O_CREAT | O_NOFOLLOW, file_mode);
  if (!fd)
    return storage_error("opening", file);
  return fd;
}

result<descriptor> open_for_reading(const std::filesystem::path& file) {
  auto fd = files::open_file(file);
  if (!fd && errno == ENOENT)
    return make_error(errc::not_found, "there is no audit file " + file.string());
  if (!fd)
    return storage_error("opening", file);
  return fd;
}

result<log_view> view_of_log(const std::filesystem::path& directory) {
  const auto active = directory / active_file_name;
  log_view view;
  auto newest = open_for_reading(active);
  if (newest)
    view.newest = *std::move(newest);
  else if (newest.failure().code != errc::not_found)
    return newest.failure();
  // Listed after it was opened: whatever became full meanwhile is in the list.
  CUSTOS_TRY(view.full, log_files(directory));
  std::erase(view.full, active);
  struct stat opened {};
  if (!view.newest || view.full.empty())
    return view;
  if (::fstat(view.newest.get(), &opened) != 0)
    return storage_error("looking at", active);
  for (const auto& file : view.full) {
    struct stat one {};
    if (::stat(file.c_str(), &one) == 0 && one.st_dev == opened.st_dev &&
        one.st_ino == opened.st_ino)
      view.newest = descriptor();
  }
  return view;
}

result<descriptor> lock_directory(const std::filesystem::path& directory) {
  const auto name = directory / "audit.lock";
  auto fd = files::open_file(name, O_RDWR | O_CREAT | O_NOFOLLOW, file_mode);
  if (!fd)
    return storage_error("opening", name);
  if (files::try_lock(fd))
    return fd;
  if (errno == EWOULDBLOCK)
    return make_error(errc::already_exists,
                      "another process writes the audit log in " + directory.string());
  return storage_error("locking", name);
}

result<void> sync_directory(const std::filesystem::path& directory) {
  if (!files::try_sync_folder(directory))
    return storage_error("syncing directory", directory);
  return {};
}

result<void> write_all(const descriptor& file, std::string_view text,
                       const std::filesystem::path& name) {
  if (!files::write_all(file.get(), as_bytes(text)))
    return storage_error("writing", name);
  return {};
}

result<std::uint64_t> size_of(const descriptor& file, const std::filesystem::path& name) {
  struct stat status {};
  if (::fstat(file.get(), &status) != 0)
    return storage_error("looking at", name);
  return static_cast<std::uint64_t>(status.st_size);
}

result<std::string> read_at(const descriptor& file, std::uint64_t offset, std::size_t bytes_max,
                            const std::filesystem::path& name) {
  std::string text(bytes_max, '\0');
  const auto size = files::read_into(
      file.get(), {reinterpret_cast<std::uint8_t*>(text.data()), text.size()}, offset);
  if (!size)
    return storage_error("reading", name);
  text.resize(*size);
  return text;
}

result<std::string> read_tail(const descriptor& file, std::size_t bytes_max,
                              const std::filesystem::path& name) {
  CUSTOS_TRY(const auto size, size_of(file, name));
  const auto wanted = static_cast<std::size_t>(std::min<std::uint64_t>(size, bytes_max));
  return read_at(file, size - wanted, wanted, name);
}

result<std::uint64_t> offset_before_record(const descriptor& fd, const std::filesystem::path& name,
                                           std::uint64_t after) {
  CUSTOS_TRY(auto high, size_of(fd, name));
  std::uint64_t low = 0;
  while (high - low > chunk_bytes) {
    const auto middle = low + (high - low) / 2;
    CUSTOS_TRY(const auto text, read_at(fd, middle, 2 * line_bytes_max, name));
    const auto feed = text.find('\n');
    const auto number =
        feed == std::string::npos ? 0 : sequence_of(std::string_view(text).substr(feed + 1));
    if (number == 0 || number > after)
      high = middle;
    else
      low = middle + feed + 1;
  }
  return low;
}

} // namespace custos::audit

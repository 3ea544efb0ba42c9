#include "actors/host/tpm/ima_list.hpp"

#include "adapters/files/files.hpp"
#include "adapters/ima/ima.hpp"
#include "adapters/ima/software_policy.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <unistd.h>

namespace custos::host {

namespace {

/// What is read at once of entries that are left out.
constexpr std::size_t skipped_bytes = 1U << 20U;

} // namespace

std::uint64_t growth_of_ima_list(const std::filesystem::path& file) {
  constexpr std::size_t count_bytes_max = 32;
  if (const auto count = files::read_file(file.parent_path() / "runtime_measurements_count",
                                          count_bytes_max, "the count of IMA entries"))
    return text::number_of<std::uint64_t>(text::trimmed(as_text(*count), "\n")).value_or(0);
  std::error_code missing; // Only a copy of the list has a size.
  const auto size = std::filesystem::file_size(file, missing);
  return missing ? 0 : size;
}

bool measures_software(const std::filesystem::path& file) {
  bytes beginning(64U << 10U);
  const auto opened = files::open_file(file);
  beginning.resize(opened ? files::read_into(opened.get(), beginning).value_or(0) : 0);
  return ima::has_policy_marker(beginning);
}

bool ima_list::exists() const {
  std::error_code ignored;
  return !path_.empty() && std::filesystem::exists(path_, ignored);
}

error ima_list::failed() const {
  const auto cause = errno;
  return make_error(cause == EACCES || cause == EPERM ? errc::forbidden : errc::io_failure,
                    "IMA log " + path_.string() + ": " + files::reason(cause));
}

result<void> ima_list::open_at(place where) {
  file_ = files::open_file(path_);
  if (!file_)
    return failed();
  // It is read without a buffer, so that the kernel, which writes the list as it is read, goes on
  // where the last read ended: to any other place it goes from the list's start.
  if (where.offset != 0 && ::lseek(file_.get(), static_cast<off_t>(where.offset), SEEK_SET) < 0)
    return failed();
  at_ = where;
  ahead_.clear();
  return {};
}

result<void> ima_list::fill(std::size_t octets) {
  const auto had = ahead_.size();
  if (had >= octets)
    return {};
  ahead_.resize(octets);
  const auto n = files::read_into(file_.get(), std::span(ahead_).subspan(had));
  ahead_.resize(had + n.value_or(0));
  if (!n)
    file_ = {}; // Its position is unknown now, so the next read opens it again.
  return n ? result<void>() : failed();
}

void ima_list::pass(std::uint64_t entries, std::size_t octets) {
  at_.entries += entries;
  at_.offset += octets;
  ahead_.erase(ahead_.begin(), ahead_.begin() + static_cast<std::ptrdiff_t>(octets));
}

result<bool> ima_list::skip_to(std::uint64_t first) {
  while (at_.entries < first) {
    CUSTOS_CHECK(fill(skipped_bytes));
    const auto run = ima::count_entries(ahead_, first - at_.entries);
    if (!run || run->entries == 0)
      return false;
    pass(run->entries, run->octets);
  }
  return true;
}

result<ima_part> ima_list::read(std::uint64_t first, std::size_t bytes_max) {
  if (!file_ || at_.entries != first) {
    CUSTOS_CHECK(open_at(first >= last_.entries ? last_ : place{}));
    CUSTOS_TRY(const bool there, skip_to(first));
    if (!there)
      CUSTOS_CHECK(open_at({}));
  }
  last_ = at_;
  CUSTOS_CHECK(fill(bytes_max + 1));
  ima_part out;
  out.first = at_.entries;
  if (ahead_.size() > bytes_max) {
    const auto run = ima::count_entries(byte_view(ahead_).first(bytes_max));
    if (run && run->entries != 0) {
      out.more = true;
      out.log = to_bytes(byte_view(ahead_).first(run->octets));
      pass(run->entries, run->octets);
      if (at_.offset <= ima_list_bytes_max)
        return out;
      file_ = {};
      return make_error(errc::too_large, "IMA log " + path_.string() + ": expected at most " +
                                             std::to_string(ima_list_bytes_max) + " bytes");
    }
    ahead_.resize(bytes_max);
  }
  out.log = std::exchange(ahead_, {});
  file_ = {};
  return out;
}

} // namespace custos::host

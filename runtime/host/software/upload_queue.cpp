#include "runtime/host/software/upload_queue.hpp"

#include "adapters/files/files.hpp"

#include <set>

namespace custos::runtime {

namespace fs = std::filesystem;

namespace {

constexpr std::uintmax_t queue_bytes_max = std::uintmax_t{2} << 30U;

std::vector<fs::path> entries_in(const fs::path& folder) {
  std::vector<fs::path> out;
  std::error_code failed; // A missing folder has no entries.
  for (fs::directory_iterator one(folder, failed), end; !failed && one != end;
       one.increment(failed))
    out.push_back(one->path());
  return out;
}

std::uintmax_t size_of_files(const auto& files) {
  std::uintmax_t out = 0;
  std::error_code failed;
  for (const auto& file : files)
    if (const auto size = fs::file_size(file, failed); !failed)
      out += size;
  return out;
}

} // namespace

result<void> upload_queue::add(const std::vector<fs::path>& files) const {
  std::set<fs::path> all(files.begin(), files.end());
  for (const auto& index : indexes_in(lists_))
    all.insert({index.packages, index.release});
  auto size = size_of_files(all);
  for (const auto& batch : entries_in(folder_))
    size += size_of_files(entries_in(batch));
  if (size > queue_bytes_max)
    return make_error(errc::too_large, folder_.string() + " would exceed 2 GiB");
  // The batch gets its place only when it is whole, because the timer may run meanwhile.
  files::temporary_folder batch;
  if (files::make_folders(folder_) || !batch.make(folder_.string() + "-"))
    return make_error(errc::storage_failure, folder_.string() + ": " + files::reason());
  for (const auto& file : all) {
    std::error_code failed;
    const auto copy = batch.path() / file.filename();
    fs::create_hard_link(fs::canonical(file, failed), copy, failed);
    if (failed && !fs::copy_file(file, copy, failed))
      return make_error(errc::storage_failure, copy.string() + ": " + failed.message());
  }
  if (!batch.keep_as(folder_ / batch.path().filename()))
    return make_error(errc::storage_failure, folder_.string() + ": " + files::reason());
  return {};
}

result<void> upload_queue::upload(package_uploads& with) const {
  for (const auto& batch : entries_in(folder_)) {
    auto files = entries_in(batch);
    std::erase_if(files, [](const fs::path& file) { return file.extension() != ".deb"; });
    CUSTOS_CHECK(with.upload_files(files, {lists_, batch}));
    std::error_code failed;
    fs::remove_all(batch, failed);
    if (failed)
      return make_error(errc::storage_failure, batch.string() + ": " + failed.message());
  }
  return {};
}

void upload_queue::clear() const {
  std::error_code left; // What remains is only uploaded later.
  fs::remove_all(folder_, left);
}

} // namespace custos::runtime

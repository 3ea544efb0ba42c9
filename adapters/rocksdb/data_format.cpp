#include "adapters/rocksdb/data_format.hpp"

#include "adapters/text/characters.hpp"

#include <fstream>

namespace custos::rocksdb {

result<void> check_data_format(const std::filesystem::path& data_dir, std::uint32_t newest) {
  const auto file = data_dir / "format";
  std::error_code failed;
  const bool there = std::filesystem::exists(file, failed);
  if (failed)
    return make_error(errc::storage_failure,
                      "looking at " + file.string() + ": " + failed.message());
  if (!there)
    return {};
  std::string said;
  std::ifstream(file) >> said;
  const auto number = text::number_of<std::uint32_t>(said).value_or(0);
  if (number == 0)
    return make_error(errc::corrupted, file.string() + ": expected the number of a format");
  if (number <= newest)
    return {};
  auto later =
      make_error(errc::unsupported,
                 data_dir.string() + " has format " + said +
                     " of a later release, and this one reads format " + std::to_string(newest) +
                     " at most: run the later release, or restore a backup that was made "
                     "before the upgrade into an empty directory");
  later.check = data_format_check;
  return later;
}

} // namespace custos::rocksdb

#include "adapters/files/read_back.hpp"

#include "adapters/files/files.hpp"

#include <algorithm>
#include <fcntl.h>
#include <unistd.h>

namespace custos::files {

result<void> check_stored(const std::string& path, std::span<const byte_view> parts) {
  std::size_t size = 0;
  for (const auto part : parts)
    size += part.size();
  // This is only advice to the kernel. If the file cannot be opened, reading it reports that.
  if (const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC); file >= 0) {
    ::posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
    ::close(file);
  }
  const auto failure = [&path](const std::string& why) {
    return field_error(errc::storage_failure, path,
                       "it was written, but " + why + ". Check that disk, and try again");
  };
  const auto content = read_file(path, size, "it cannot be read back");
  if (!content)
    return failure(content.failure().message);
  byte_view rest(*content);
  for (const auto part : parts) {
    if (rest.size() < part.size() || !std::ranges::equal(rest.first(part.size()), part))
      return failure("it has other content when it is read back");
    rest = rest.subspan(part.size());
  }
  return {};
}

} // namespace custos::files

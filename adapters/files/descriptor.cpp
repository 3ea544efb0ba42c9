#include "adapters/files/descriptor.hpp"

#include <sys/file.h>
#include <system_error>
#include <unistd.h>

namespace custos::files {

descriptor::~descriptor() {
  const int cause = errno;
  if (fd_ >= 0)
    ::close(fd_);
  errno = cause;
}

std::string reason(int cause) {
  return std::generic_category().message(cause);
}

descriptor open_file(const std::filesystem::path& file, int flags, unsigned mode) {
  return descriptor(::open(file.c_str(), flags | O_CLOEXEC, mode));
}

std::optional<std::size_t> read_into(int fd, std::span<std::uint8_t> room,
                                     std::optional<std::uint64_t> offset) {
  std::size_t done = 0;
  while (done < room.size()) {
    const auto rest = room.subspan(done);
    const auto n = offset
                       ? ::pread(fd, rest.data(), rest.size(), static_cast<off_t>(*offset + done))
                       : ::read(fd, rest.data(), rest.size());
    if (n == 0)
      break;
    if (n > 0)
      done += static_cast<std::size_t>(n);
    else if (errno != EINTR)
      return std::nullopt;
  }
  return done;
}

std::optional<crypto::wiped_bytes> read_up_to(int fd, std::size_t bytes_max) {
  // The first part is small, because most files are, and the whole buffer is wiped.
  constexpr std::size_t first_part_bytes = 512;
  constexpr std::size_t later_part_bytes = 8192;
  crypto::wiped_bytes out;
  for (bool more = true; more && out.size() <= bytes_max;) {
    const auto size = out.size();
    const std::size_t part_bytes = size == 0 ? first_part_bytes : later_part_bytes;
    out.resize(size + part_bytes);
    const auto n = read_into(fd, std::span(out).subspan(size));
    if (!n)
      return std::nullopt;
    out.resize(size + *n);
    more = *n == part_bytes;
  }
  return out;
}

bool write_all(int fd, byte_view content) {
  while (!content.empty()) {
    const auto n = ::write(fd, content.data(), content.size());
    if (n > 0)
      content = content.subspan(static_cast<std::size_t>(n));
    else if (n == 0 || errno != EINTR)
      return false;
  }
  return true;
}

bool try_lock(const descriptor& file) {
  return ::flock(file.get(), LOCK_EX | LOCK_NB) == 0;
}

bool wait_for_lock(const descriptor& file) {
  while (::flock(file.get(), LOCK_EX) != 0)
    if (errno != EINTR)
      return false;
  return true;
}

} // namespace custos::files

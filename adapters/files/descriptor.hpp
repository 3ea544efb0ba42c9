#pragma once
// File descriptors and the system calls on them. A function that fails leaves the cause in errno,
// so that each caller can word its own error.

#include "messages/bytes.hpp"
#include "messages/secrets/wiped_bytes.hpp"

#include <cerrno>
#include <fcntl.h>
#include <filesystem>
#include <optional>
#include <utility>

namespace custos::files {

/// Owns a file descriptor and closes it, without changing errno.
class descriptor {
public:
  descriptor() = default;
  explicit descriptor(int fd) : fd_(fd) {}
  descriptor(descriptor&& other) noexcept : fd_(other.release()) {}
  descriptor& operator=(descriptor&& other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~descriptor();

  explicit operator bool() const { return fd_ >= 0; }
  [[nodiscard]] int get() const { return fd_; }
  /// Returns the descriptor, which the caller must then close.
  int release() { return std::exchange(fd_, -1); }

private:
  int fd_ = -1;
};

/// Returns the system's text for a value of errno.
std::string reason(int cause = errno);

/// Calls open(2) with O_CLOEXEC added to the flags. The result is empty if that fails.
descriptor open_file(const std::filesystem::path& file, int flags = O_RDONLY, unsigned mode = 0);

/// Fills `room` from the current position, or from `offset`. Returns the number of bytes read,
/// which is smaller than the room only at the end of the file, or nullopt if a read fails.
std::optional<std::size_t> read_into(int fd, std::span<std::uint8_t> room,
                                     std::optional<std::uint64_t> offset = std::nullopt);
/// Reads to the end of the file, but stops once it has more than `bytes_max` bytes, so the caller
/// must check the size. Returns nullopt if a read fails.
std::optional<crypto::wiped_bytes> read_up_to(int fd, std::size_t bytes_max);
/// Returns false if not all of the content could be written.
bool write_all(int fd, byte_view content);

/// Takes an exclusive lock, which lasts until the file is closed or the process ends. Returns false
/// with EWOULDBLOCK if the lock is taken.
bool try_lock(const descriptor& file);
/// Waits for the same lock. Returns false if the file cannot be locked.
bool wait_for_lock(const descriptor& file);

} // namespace custos::files

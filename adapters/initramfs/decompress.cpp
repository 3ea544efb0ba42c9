#include "adapters/initramfs/decompress.hpp"

#include "adapters/files/descriptor.hpp"
#include "adapters/octets/octets.hpp"

#include <csignal>
#include <poll.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

namespace custos::initramfs {

namespace {

using namespace std::string_view_literals;

constexpr std::size_t block_bytes = std::size_t{64} << 10U;
constexpr auto gzip_magic = "\x1F\x8B"sv;
constexpr auto zstd_magic = "\x28\xB5\x2F\xFD"sv;
constexpr auto lz4_legacy_magic = "\x02\x21\x4C\x18"sv;

// Padding or another archive may follow a stream. Some programs refuse that, so they get only the
// stream. If it is truncated, these functions return the size of the whole input.

/// Follows the headers of frames and blocks (RFC 8878, 3.1.1).
std::size_t zstd_stream_bytes(byte_view input) {
  constexpr unsigned repeated_byte_block = 1;
  little_endian_reader in(input);
  while (as_text(input.last(in.left())).starts_with(zstd_magic)) {
    in.take(zstd_magic.size());
    const auto flags = in.number(1);
    const bool is_single_segment = (flags & 0x20U) != 0;
    in.take(is_single_segment ? 0 : 1);                 // Window_Descriptor
    in.take(std::array{0U, 1U, 2U, 4U}.at(flags & 3U)); // Dictionary_ID
    in.take(std::array{is_single_segment ? 1U : 0U, 2U, 4U, 8U}.at(flags >> 6U)); // content size
    for (bool is_last = false; !is_last && in.ok();) {
      const auto header = in.number(3);
      is_last = (header & 1U) != 0;
      in.take((header >> 1U & 3U) == repeated_byte_block ? 1 : header >> 3U);
    }
    in.take((flags & 4U) != 0 ? 4 : 0); // Content_Checksum
  }
  return in.offset();
}

/// The legacy format of LZ4 has no end mark. It ends at a number that cannot be a block's size.
std::size_t lz4_legacy_stream_bytes(byte_view input) {
  constexpr std::size_t block_bytes_max = std::size_t{9} << 20U; // 8 MiB that did not compress
  little_endian_reader in(input.subspan(lz4_legacy_magic.size()));
  while (in.left() >= 4) {
    const auto size = in.number(4);
    if (size == 0 || size > block_bytes_max)
      return input.size() - in.left() - 4;
    in.take(size);
  }
  return input.size() - in.left();
}

/// An xz stream ends with "YZ", so zeros at the end are padding.
std::size_t xz_stream_bytes(byte_view input) {
  return as_text(input).find_last_not_of('\0') + 1;
}

/// A bzip2 stream ends with a mark of 48 bits, a checksum of 32 bits and up to 7 spare bits. Zeros
/// at the end may belong to the checksum or be padding, so the mark decides.
std::size_t bzip2_stream_bytes(byte_view input) {
  constexpr std::uint64_t end_mark = 0x177245385090;
  constexpr std::size_t trailer_bytes = 11;
  const auto least = std::max(as_text(input).find_last_not_of('\0') + 1, trailer_bytes);
  for (auto size = least; size <= std::min(least + 5, input.size()); ++size)
    for (unsigned spare_bits = 0; spare_bits < 8; ++spare_bits)
      if ((decode_number(input.subspan(size - trailer_bytes, 7)) >> spare_bits & 0xFFFFFFFFFFFFU) ==
          end_mark)
        return size;
  return input.size();
}

struct compression {
  std::string_view magic;
  const char* program;
  std::size_t (*stream_bytes)(byte_view) = nullptr; ///< If null, the program gets all the input.
  int warning_status = 0; ///< The exit status after it has ignored data that follows the stream.
};

constexpr std::array<compression, 8> compressions{{
    {gzip_magic, "gzip", nullptr, 2},
    {zstd_magic, "zstd", zstd_stream_bytes},
    {"\xFD\x37\x7A\x58\x5A\x00"sv, "xz", xz_stream_bytes},
    {"\x5D\x00\x00"sv, "xz"}, // the older format of lzma
    {lz4_legacy_magic, "lz4", lz4_legacy_stream_bytes},
    {"\x04\x22\x4D\x18"sv, "lz4"},
    {"BZh"sv, "bzip2", bzip2_stream_bytes},
    {"\x89LZO"sv, "lzop", nullptr, 2},
}};

/// Returns true if an archive, compressed or not, follows the zeros at the start of `rest`.
bool begins_archive(std::string_view rest) {
  rest.remove_prefix(std::min(rest.find_first_not_of('\0'), rest.size()));
  return rest.starts_with("07070") || std::ranges::any_of(compressions, [rest](const auto& one) {
           return rest.starts_with(one.magic);
         });
}

/// Runs one program, whose standard input and output are one socket. Unlike a pipe, a socket can
/// be written without the risk of SIGPIPE. The destructor kills a program that is still running.
class decompressor_process {
public:
  decompressor_process(const compression& format, byte_view input)
      : format_(format), input_(input) {}
  decompressor_process(const decompressor_process&) = delete;
  decompressor_process& operator=(const decompressor_process&) = delete;
  ~decompressor_process() {
    if (child_ != 0) {
      ::kill(child_, SIGKILL);
      wait_for_exit();
    }
  }

  result<void> start() {
    std::array<int, 2> ends{};
    if (!warnings_ || ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
      return cannot_run(errno);
    socket_ = files::descriptor(ends[0]);
    const files::descriptor theirs(ends[1]);
    posix_spawn_file_actions_t actions;
    ::posix_spawn_file_actions_init(&actions);
    ::posix_spawn_file_actions_adddup2(&actions, theirs.get(), STDIN_FILENO);
    ::posix_spawn_file_actions_adddup2(&actions, theirs.get(), STDOUT_FILENO);
    ::posix_spawn_file_actions_adddup2(&actions, warnings_.get(), STDERR_FILENO);
    std::string program = format_.program;
    std::string options = "-dc";
    const std::array<char*, 3> arguments{program.data(), options.data(), nullptr};
    // The environment is empty, because variables such as GZIP and XZ_OPT would add options.
    const std::array<char*, 1> environment{nullptr};
    // If our caller ignores this signal, waitpid() could not report the program's exit status.
    static_cast<void>(std::signal(SIGCHLD, SIG_DFL));
    pid_t child = 0;
    const int failed = ::posix_spawnp(&child, format_.program, &actions, nullptr, arguments.data(),
                                      environment.data());
    ::posix_spawn_file_actions_destroy(&actions);
    if (failed != 0)
      return cannot_run(failed);
    child_ = child;
    return {};
  }

  /// Feeds the program until it has output. The block is empty once the program has succeeded.
  result<std::string_view> next_block() {
    while (child_ != 0) {
      pollfd ready{socket_.get(), static_cast<short>(POLLIN | (input_.empty() ? 0 : POLLOUT)), 0};
      if (::poll(&ready, 1, -1) < 0 && errno != EINTR)
        return cannot_run(errno);
      if ((ready.revents & POLLOUT) != 0)
        feed();
      const auto size = ::recv(socket_.get(), block_.data(), block_.size(), MSG_DONTWAIT);
      if (size > 0) {
        unpacked_bytes_ += static_cast<std::size_t>(size);
        if (unpacked_bytes_ > unpacked_bytes_max)
          return make_error(errc::too_large, "it unpacks to more than 8 GiB");
        return std::string_view(block_.data(), static_cast<std::size_t>(size));
      }
      // ECONNRESET follows the last output of a program that has not read all of its input.
      if (size < 0 && errno != EAGAIN && errno != ECONNRESET)
        return cannot_run(errno);
      if (size == 0 || errno == ECONNRESET)
        CUSTOS_CHECK(finish());
    }
    return std::string_view();
  }

  [[nodiscard]] std::uint64_t unpacked_bytes() const { return unpacked_bytes_; }
  /// Returns true if the program has warned, as it does when it ignores the end of its input.
  [[nodiscard]] bool has_warned() const { return ::lseek(warnings_.get(), 0, SEEK_END) != 0; }

private:
  [[nodiscard]] error cannot_run(int cause) const {
    return make_error(
        errc::unavailable,
        "it needs the program " + std::string(format_.program) + ", which " +
            (cause == ENOENT ? "is not installed" : "cannot be run: " + files::reason(cause)));
  }

  void feed() {
    const auto sent =
        ::send(socket_.get(), input_.data(), input_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0 && errno == EAGAIN)
      return;
    // If the program has stopped reading, its exit status shows why.
    input_ = sent < 0 ? byte_view() : input_.subspan(static_cast<std::size_t>(sent));
    if (input_.empty())
      ::shutdown(socket_.get(), SHUT_WR);
  }

  /// Returns the exit status, or -1 if the program did not exit by itself.
  int wait_for_exit() {
    int status = 0;
    const pid_t child = std::exchange(child_, 0);
    while (::waitpid(child, &status, 0) < 0)
      if (errno != EINTR)
        return -1;
    return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
  }

  result<void> finish() {
    const int status = wait_for_exit();
    if (status != 0 && !(status == format_.warning_status && has_warned()))
      return make_error(errc::malformed, "its compressed data is truncated or damaged");
    return {};
  }

  const compression& format_;
  byte_view input_; ///< The part that has not been sent yet.
  files::descriptor socket_;
  files::descriptor warnings_{::memfd_create("warnings", MFD_CLOEXEC)};
  pid_t child_ = 0;
  std::string block_ = std::string(block_bytes, '\0');
  std::uint64_t unpacked_bytes_ = 0;
};

} // namespace

result<std::size_t> decompress(byte_view input, const block_consumer& consume) {
  const auto* const format = std::ranges::find_if(
      compressions, [&](const compression& one) { return as_text(input).starts_with(one.magic); });
  if (format == compressions.end())
    return make_error(errc::malformed, "it is damaged, or is not a cpio archive");
  const auto stream = format->stream_bytes ? input.first(format->stream_bytes(input)) : input;
  decompressor_process process(*format, stream);
  CUSTOS_CHECK(process.start());
  CUSTOS_CHECK(consume([&process] { return process.next_block(); }));
  if (!process.has_warned())
    return stream.size();
  // The ignored data may be an archive that replaces files. A gzip stream ends with the size of its
  // content (RFC 1952, 2.3.1), which shows where to continue.
  if (format->magic == gzip_magic) {
    const auto trailer = encode_number<4, byte_order::little>(process.unpacked_bytes());
    const auto text = as_text(stream);
    const auto first = text.find(as_text(trailer));
    // The same four bytes may occur inside the stream by chance.
    for (auto at = first; at != std::string_view::npos; at = text.find(as_text(trailer), at + 1))
      if (begins_archive(text.substr(at + trailer.size())))
        return at + trailer.size();
    if (first != std::string_view::npos)
      return first + trailer.size(); // The caller finds no archive there, and reports that.
  }
  return make_error(errc::unsupported, std::string(format->program) +
                                           " ignores the data that follows its compressed archive");
}

} // namespace custos::initramfs

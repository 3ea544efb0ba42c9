#include "adapters/initramfs/initramfs.hpp"

#include <algorithm>
#include <charconv>
#include <sys/stat.h>
#include <vector>

namespace custos::initramfs {

namespace {

constexpr std::size_t cpio_magic_bytes = 6;
constexpr std::size_t cpio_field_bytes = 8;
constexpr std::size_t cpio_header_bytes = cpio_magic_bytes + 13 * cpio_field_bytes;
constexpr std::size_t cpio_name_bytes_max = 4096;

bool is_cpio(std::string_view start) {
  return start.starts_with("070701") || start.starts_with("070702");
}

/// Returns the number of bytes that align `size` to four.
std::size_t cpio_padding(std::size_t size) {
  return (4 - size % 4) % 4;
}

std::string cpio_path(std::string_view name) {
  while (name.starts_with('/') || name.starts_with("./"))
    name.remove_prefix(1);
  return std::string(name);
}

/// The bytes of uncompressed archives, or those that one compressed stream unpacks to.
class cpio_source {
public:
  explicit cpio_source(std::string_view plain) : block_(plain) {}
  explicit cpio_source(const block_source& unpacked) : unpacked_(&unpacked) {}

  /// Skips the zeros after an archive. Returns the bytes that are available then, or none at the
  /// end.
  result<std::string_view> skip_zeros() {
    for (;;) {
      CUSTOS_CHECK(fill());
      const auto first = block_.find_first_not_of('\0');
      if (block_.empty() || first != std::string_view::npos)
        return block_ = block_.substr(std::min(first, block_.size()));
      block_ = {};
    }
  }

  /// Consumes `count` bytes, and returns them if `keep` is set.
  result<std::string> take(std::size_t count, bool keep) {
    std::string out;
    while (count > 0) {
      CUSTOS_CHECK(fill());
      if (block_.empty())
        return make_error(errc::malformed, "it ends in the middle of a file");
      const auto part = block_.substr(0, count);
      if (keep)
        out += part;
      block_.remove_prefix(part.size());
      count -= part.size();
    }
    return out;
  }

private:
  result<void> fill() {
    if (block_.empty() && unpacked_ != nullptr) {
      CUSTOS_TRY(block_, (*unpacked_)());
    }
    return {};
  }

  std::string_view block_;
  const block_source* unpacked_ = nullptr;
};

struct cpio_header {
  std::size_t inode = 0, mode = 0, links = 0, file_bytes = 0, name_bytes = 0;
};

result<cpio_header> read_cpio_header(cpio_source& from) {
  CUSTOS_TRY(const auto text, from.take(cpio_header_bytes, true));
  bool valid = is_cpio(text);
  const auto field = [&](std::size_t index) {
    std::size_t value = 0;
    const char* const first = text.data() + cpio_magic_bytes + index * cpio_field_bytes;
    const char* const last = first + cpio_field_bytes;
    valid = valid && std::from_chars(first, last, value, 16).ptr == last;
    return value;
  };
  const cpio_header out{field(0), field(1), field(4), field(6), field(11)};
  if (!valid || out.name_bytes == 0 || out.name_bytes > cpio_name_bytes_max)
    return make_error(errc::malformed, "expected the header of a cpio archive in the newc format");
  return out;
}

/// Reads one archive up to its trailer.
result<void> read_cpio(cpio_source& from, const std::function<bool(std::string_view)>& is_wanted,
                       file_map& files) {
  // Only one of the hard links to a file carries its content, usually the last.
  std::map<std::size_t, std::vector<std::string>> wanted_links;
  for (;;) {
    CUSTOS_TRY(const auto header, read_cpio_header(from));
    CUSTOS_TRY(
        const auto padded_name,
        from.take(header.name_bytes + cpio_padding(cpio_header_bytes + header.name_bytes), true));
    const auto name = cpio_path(padded_name.c_str());
    if (name == "TRAILER!!!")
      return {};
    const auto type = header.mode & S_IFMT;
    std::vector<std::string> single;
    auto& names = type == S_IFREG && header.links > 1 ? wanted_links[header.inode] : single;
    if (type == S_IFREG && is_wanted(name))
      names.push_back(name);
    if (!names.empty() && header.file_bytes > file_bytes_max)
      return make_error(errc::too_large, "its file " + name + " is larger than 4 MiB");
    CUSTOS_TRY(const auto content, from.take(header.file_bytes, !names.empty()));
    CUSTOS_CHECK(from.take(cpio_padding(header.file_bytes), false));
    if (type != S_IFDIR)
      files[name].clear();
    if (!content.empty())
      for (const auto& one : names)
        files[one] = content;
  }
}

/// Reads all archives in the content of a compressed stream.
result<void> read_unpacked(const block_source& unpacked,
                           const std::function<bool(std::string_view)>& is_wanted,
                           file_map& files) {
  cpio_source source(unpacked);
  for (;;) {
    CUSTOS_TRY(const auto next, source.skip_zeros());
    if (next.empty())
      return {};
    CUSTOS_CHECK(read_cpio(source, is_wanted, files));
  }
}

} // namespace

result<void> read_initramfs(byte_view image, const std::function<bool(std::string_view)>& is_wanted,
                            file_map& files, const decompressor& unpack) {
  const auto consume = [&](const block_source& unpacked) {
    return read_unpacked(unpacked, is_wanted, files);
  };
  cpio_source source(as_text(image));
  for (;;) {
    CUSTOS_TRY(const auto rest, source.skip_zeros());
    if (rest.empty())
      return {};
    if (is_cpio(rest)) {
      CUSTOS_CHECK(read_cpio(source, is_wanted, files));
      continue;
    }
    CUSTOS_TRY(const auto consumed, unpack(as_bytes(rest), consume));
    CUSTOS_CHECK(source.take(consumed, false));
  }
}

} // namespace custos::initramfs

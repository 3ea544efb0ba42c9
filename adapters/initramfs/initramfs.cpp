#include "adapters/initramfs/initramfs.hpp"

#include <algorithm>
#include <archive.h>
#include <charconv>
#include <memory>
#include <sys/stat.h>
#include <vector>

namespace custos::archive {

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
  explicit cpio_source(::archive* compressed) : compressed_(compressed) {}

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
    while (block_.empty() && compressed_ != nullptr) {
      const void* data = nullptr;
      std::size_t size = 0;
      la_int64_t offset = 0;
      const int status = archive_read_data_block(compressed_, &data, &size, &offset);
      if (status == ARCHIVE_EOF)
        compressed_ = nullptr;
      else if (status != ARCHIVE_OK)
        return make_error(errc::malformed, "its compressed data is truncated or damaged");
      else if (static_cast<std::uint64_t>(offset) > initramfs_unpacked_bytes_max)
        return make_error(errc::too_large, "it unpacks to more than 8 GiB");
      else
        block_ = {static_cast<const char*>(data), size};
    }
    return {};
  }

  std::string_view block_;
  ::archive* compressed_ = nullptr;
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
                       initramfs_files& files) {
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
    if (!names.empty() && header.file_bytes > initramfs_file_bytes_max)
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

/// Reads the archives in a compressed stream. Returns the size of that stream.
result<std::size_t> read_compressed_cpio(std::string_view rest,
                                         const std::function<bool(std::string_view)>& is_wanted,
                                         initramfs_files& files) {
  const std::unique_ptr<::archive, decltype(&archive_read_free)> stream(archive_read_new(),
                                                                        archive_read_free);
  if (!stream)
    return make_error(errc::internal, "there is no memory to decompress it");
  // These are the formats that Linux unpacks. A missing one fails when it is needed.
  for (const auto support : {archive_read_support_filter_gzip, archive_read_support_filter_bzip2,
                             archive_read_support_filter_lzma, archive_read_support_filter_xz,
                             archive_read_support_filter_lzop, archive_read_support_filter_lz4,
                             archive_read_support_filter_zstd, archive_read_support_format_raw})
    support(stream.get());
  archive_entry* entry = nullptr;
  if (archive_read_open_memory(stream.get(), rest.data(), rest.size()) != ARCHIVE_OK ||
      archive_read_next_header(stream.get(), &entry) != ARCHIVE_OK ||
      archive_filter_code(stream.get(), 0) == ARCHIVE_FILTER_NONE)
    return make_error(errc::malformed, "it is damaged, or is not a cpio archive");
  cpio_source source(stream.get());
  for (;;) {
    CUSTOS_TRY(const auto next, source.skip_zeros());
    if (next.empty())
      break;
    CUSTOS_CHECK(read_cpio(source, is_wanted, files));
  }
  const auto consumed = archive_filter_bytes(stream.get(), -1);
  return consumed > 0 ? std::min(static_cast<std::size_t>(consumed), rest.size()) : rest.size();
}

} // namespace

result<void> read_initramfs(byte_view image, const std::function<bool(std::string_view)>& is_wanted,
                            initramfs_files& files) {
  cpio_source source(as_text(image));
  for (;;) {
    CUSTOS_TRY(const auto rest, source.skip_zeros());
    if (rest.empty())
      return {};
    if (is_cpio(rest)) {
      CUSTOS_CHECK(read_cpio(source, is_wanted, files));
      continue;
    }
    CUSTOS_TRY(const auto consumed, read_compressed_cpio(rest, is_wanted, files));
    CUSTOS_CHECK(source.take(consumed, false));
  }
}

} // namespace custos::archive

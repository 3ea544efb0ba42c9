#pragma once
// Reads an initramfs: cpio archives of the "newc" format, one after the other, each of which may be
// compressed (Linux, Documentation/driver-api/early-userspace/buffer-format.rst). libarchive
// decompresses them, but its own cpio reader stops after the first archive. Pure.

#include "messages/bytes.hpp"
#include "messages/error.hpp"

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace custos::archive {

/// The largest file whose content is kept.
inline constexpr std::size_t initramfs_file_bytes_max = std::size_t{4} << 20U;
/// The most that one compressed archive may unpack to.
inline constexpr std::uint64_t initramfs_unpacked_bytes_max = std::uint64_t{8} << 30U;

/// Maps each path, without a leading "/" or "./", to the file's content.
using initramfs_files = std::map<std::string, std::string, std::less<>>;

/// Adds the files and links of `image` to `files`; a later one replaces an earlier one. The content
/// is empty unless it is a regular file that `is_wanted` returns true for. Fails with
/// errc::malformed if the image is truncated or has an unknown format, and with errc::too_large.
result<void> read_initramfs(byte_view image, const std::function<bool(std::string_view)>& is_wanted,
                            initramfs_files& files);

} // namespace custos::archive

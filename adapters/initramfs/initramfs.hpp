#pragma once
// Reads an initramfs: cpio archives of the "newc" format, one after the other, each of which may be
// compressed (Linux, Documentation/driver-api/early-userspace/buffer-format.rst).

#include "adapters/initramfs/decompress.hpp"

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace custos::initramfs {

/// The largest file whose content is kept.
inline constexpr std::size_t file_bytes_max = std::size_t{4} << 20U;

/// Maps each path, without a leading "/" or "./", to the file's content.
using file_map = std::map<std::string, std::string, std::less<>>;

/// Has the contract of decompress(). A fuzzer passes one that starts no program.
using decompressor = std::function<result<std::size_t>(byte_view, const block_consumer&)>;

/// Adds the files and links of `image` to `files`; a later one replaces an earlier one. The content
/// is empty unless it is a regular file that `is_wanted` returns true for. Fails with
/// errc::malformed if the image is truncated or has an unknown format, with errc::too_large, and
/// with the errors of `unpack`.
result<void> read_initramfs(byte_view image, const std::function<bool(std::string_view)>& is_wanted,
                            file_map& files, const decompressor& unpack = decompress);

} // namespace custos::initramfs

#pragma once
// Decompresses a part of an initramfs with the machine's own programs, as lsinitramfs and lsinitrd
// do. A library for all formats would be copied into every initramfs along with custos-host.

#include "messages/bytes.hpp"
#include "messages/error.hpp"

#include <functional>

namespace custos::initramfs {

/// The most that one compressed archive may unpack to.
inline constexpr std::uint64_t unpacked_bytes_max = std::uint64_t{8} << 30U;

/// Returns the next block, which is valid until the next call, or an empty one at the end.
using block_source = std::function<result<std::string_view>()>;
/// Reads a source to its end, or fails.
using block_consumer = std::function<result<void>(const block_source&)>;

/// Passes the content of the compressed stream at the start of `input` to `consume`, and returns
/// the size of that stream. It runs gzip, zstd, xz, lz4, bzip2 or lzop from PATH, without a shell.
/// Fails with errc::unavailable if that program cannot be started, errc::malformed if the stream
/// is damaged or has no known format, errc::unsupported if its end cannot be found, and
/// errc::too_large.
result<std::size_t> decompress(byte_view input, const block_consumer& consume);

} // namespace custos::initramfs

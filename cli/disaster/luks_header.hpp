#pragma once
// Chooses between the two copies of a LUKS2 header as cryptsetup does (LUKS2 On-Disk Format, 2.1).

#include "messages/bytes.hpp"

#include <optional>
#include <string_view>

namespace custos::cli {

/// Both copies lie within so many bytes from the start of a volume.
inline constexpr std::size_t luks2_headers_bytes_max = 8U << 20U;

/// Returns the JSON of the newest copy whose checksum is right. If neither is, it returns that of
/// the first, which may still have a key. Returns nullopt if this is no LUKS2 volume.
std::optional<std::string_view> luks2_metadata_in(byte_view start);

} // namespace custos::cli

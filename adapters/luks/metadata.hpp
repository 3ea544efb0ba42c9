#pragma once
// Reads the JSON metadata of a LUKS2 header (LUKS2 On-Disk Format, 3). Anyone who has the disk can
// rewrite it without a key. Pure.

#include "messages/error.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace custos::luks {

/// The settings that, together with the volume key, decide what a mapping of the volume shows.
struct data_layout {
  /// The data segment as canonical JSON: cipher, offset, size, IV tweak, sector size and integrity.
  std::string segment;
  /// True if the cipher is a well-known one and the IVs count from zero, as after `luksFormat`.
  bool is_standard = false;
};

/// Returns the layout of the data. Fails with errc::forbidden unless the data is one encrypted
/// segment with one key, which excludes the null cipher and a re-encryption in progress.
/// Fails with errc::malformed if the metadata cannot be read.
result<data_layout> read_data_layout(std::string_view metadata);

/// The parts of a header that are needed to open the volume with one key slot.
struct header_extents {
  std::uint64_t metadata_bytes = 0; ///< Both copies of the metadata, which start at offset 0.
  std::uint64_t slot_offset = 0;
  std::uint64_t slot_bytes = 0;
  std::uint64_t total_bytes = 0; ///< The metadata and the areas of all key slots.
};

/// Returns where these parts are. Fails with errc::forbidden if the key slot does not exist, and
/// with errc::malformed if it lies outside the header.
result<header_extents> read_header_extents(std::string_view metadata, int slot);

} // namespace custos::luks

#pragma once
// Reads the JSON metadata of a LUKS2 header (LUKS2 On-Disk Format, 3). Anyone who has the disk can
// rewrite it without a key. Pure.

#include "messages/error.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace custos::luks {

/// The type of the token to which volume::add_slot() assigns each new key slot.
inline constexpr const char* slots_token_type = "custos-slots";
/// The PBKDF2 iterations for a random key: the library's minimum (NIST SP 800-132, 5.2).
inline constexpr std::uint32_t random_key_iterations = 1000;
/// Each of the two copies of the metadata follows a binary header of this size.
inline constexpr std::size_t binary_header_bytes = 4096;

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

/// Returns the whole JSON area of a header whose data has this digest, which is from PBKDF2 with
/// SHA-256 and random_key_iterations. `salt` and `digest` are base64. Fails with errc::malformed if
/// the metadata cannot be read or does not fit.
result<std::string> with_quick_digest(std::string_view metadata, std::string_view salt,
                                      std::string_view digest);

struct key_slot {
  int number = 0;
  /// The salt identifies the slot. Whenever a key is stored, even under the same number, the slot
  /// gets a new random salt.
  std::string salt;
  /// True if its key is derived as volume::add_slot() does it. Other programs can do the same.
  bool has_quick_kdf = false;

  bool operator==(const key_slot&) const = default;
};

struct header_contents {
  std::vector<key_slot> slots; ///< The key slots that open the data, in no particular order.
  std::size_t free_bytes = 0;  ///< The room that is left for more metadata.
};

/// Returns the key slots and the free room. Fails with errc::malformed if the metadata cannot be
/// read.
result<header_contents> read_header_contents(std::string_view metadata);

} // namespace custos::luks

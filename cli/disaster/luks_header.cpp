#include "cli/disaster/luks_header.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/octets/octets.hpp"

namespace custos::cli {

namespace {

constexpr std::string_view luks2_first_magic("LUKS\xba\xbe\0\2", 8);
constexpr std::string_view luks2_second_magic("SKUL\xba\xbe\0\2", 8);
constexpr std::size_t luks2_size_at = 8;
constexpr std::size_t luks2_sequence_at = 16;
constexpr std::size_t luks2_algorithm_at = 72;
constexpr std::size_t luks2_own_offset_at = 256;
constexpr std::size_t luks2_checksum_at = 448;
constexpr std::size_t luks2_checksum_bytes = 64;
constexpr std::size_t luks2_json_at = 4096;
constexpr std::size_t luks2_header_bytes_min = 16U << 10U;

std::uint64_t luks2_number(byte_view header, std::size_t at) {
  return decode_number(header.subspan(at, sizeof(std::uint64_t)));
}

std::string_view up_to_nul(byte_view octets) {
  return as_text(octets).substr(0, as_text(octets).find('\0'));
}

/// Returns the copy at this offset, or nothing unless it is whole.
byte_view whole_luks2_header(byte_view start, std::size_t offset) {
  if (start.size() < offset + luks2_header_bytes_min)
    return {};
  const auto rest = start.subspan(offset);
  const auto size = luks2_number(rest, luks2_size_at);
  const auto algorithm = crypto::hash_alg_of(up_to_nul(rest.subspan(luks2_algorithm_at, 32)));
  if (!as_text(rest).starts_with(offset == 0 ? luks2_first_magic : luks2_second_magic) ||
      size < luks2_header_bytes_min || size > rest.size() || !algorithm ||
      luks2_number(rest, luks2_own_offset_at) != offset)
    return {};
  const auto header = rest.first(size);
  const auto digest =
      crypto::digest(*algorithm, {header.first(luks2_checksum_at), bytes(luks2_checksum_bytes),
                                  header.subspan(luks2_checksum_at + luks2_checksum_bytes)});
  return crypto::equal(digest, header.subspan(luks2_checksum_at, digest.size())) ? header
                                                                                 : byte_view();
}

} // namespace

std::optional<std::string_view> luks2_metadata_in(byte_view start) {
  auto best = whole_luks2_header(start, 0);
  for (auto offset = luks2_header_bytes_min; offset < luks2_headers_bytes_max; offset *= 2) {
    // A copy elsewhere is left over from an earlier format, or is data.
    const auto second =
        best.empty() || best.size() == offset ? whole_luks2_header(start, offset) : byte_view();
    if (second.empty())
      continue;
    if (best.empty() ||
        luks2_number(second, luks2_sequence_at) > luks2_number(best, luks2_sequence_at))
      best = second;
    break;
  }
  if (best.empty() && start.size() > luks2_json_at && as_text(start).starts_with(luks2_first_magic))
    best = start;
  return best.empty() ? std::nullopt : std::optional(up_to_nul(best.subspan(luks2_json_at)));
}

} // namespace custos::cli

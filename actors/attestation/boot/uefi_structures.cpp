#include "actors/attestation/boot/uefi_structures.hpp"

#include "adapters/octets/octets.hpp"

#include <algorithm>
#include <bit>

namespace custos::attestation {

std::optional<byte_view> optional_data_of(byte_view option) {
  constexpr std::uint64_t unused_attributes = 0x0FFF0000; // Dell uses the highest bit.
  constexpr std::uint64_t end_of_path = 0xFF7F;
  constexpr std::size_t node_header_bytes = 4;
  little_endian_reader in(option);
  in.check((in.number(4) & unused_attributes) == 0);
  const auto path_bytes = in.number(2);
  while (in.number(2) != 0) { // This skips the description.
  }
  little_endian_reader path(in.take(path_bytes));
  std::uint64_t last_node = 0;
  while (path.left() > 0) {
    last_node = path.number(2);
    const auto size = path.number(2);
    path.check(size >= node_header_bytes);
    path.take(size - node_header_bytes);
  }
  if (!in.ok() || !path.ok() || last_node != end_of_path)
    return std::nullopt;
  return in.take(in.left());
}

std::optional<std::vector<std::uint16_t>> parse_boot_order(byte_view value) {
  if (value.empty() || value.size() % 2 != 0)
    return std::nullopt;
  // A text may end with a terminator. So does an order with a single small number.
  const auto text = value.size() > 2 && value.back() == 0 ? value.first(value.size() - 1) : value;
  if (std::ranges::all_of(text, [](std::uint8_t c) { return c >= ' ' && c <= '~'; }))
    return std::nullopt;
  std::vector<std::uint16_t> out(value.size() / 2);
  little_endian_reader in(value);
  for (auto& number : out)
    in(number);
  return out;
}

bool is_partition_table(byte_view data) {
  // The header is in UEFI 2.10, 5.3.2. Its revision begins with a zero byte, so a boot loader that
  // reads the same bytes as a text finds no setting in them.
  constexpr std::uint64_t revision = 0x00010000;
  constexpr std::size_t header_bytes = 92;
  constexpr std::size_t places_bytes = 64; // the checksum, the block addresses and the disk's GUID
  constexpr std::size_t entry_bytes_min = 128;
  little_endian_reader in(data);
  in.check(as_text(in.take(8)) == "EFI PART");
  in.check(in.number(4) == revision);
  in.check(in.number(4) >= header_bytes);
  in.take(places_bytes);
  const auto slots = in.number(4);
  const auto entry_bytes = in.number(4);
  in.take(4); // the checksum of all slots, of which only the used ones are measured
  if (!in.ok() || entry_bytes < entry_bytes_min || !std::has_single_bit(entry_bytes))
    return false;
  const auto count_bytes = in.left() % entry_bytes; // 32-bit firmware writes a shorter number.
  if (count_bytes != 4 && count_bytes != 8)
    return false;
  const auto count = in.number(count_bytes);
  return count <= slots && count == in.left() / entry_bytes;
}

} // namespace custos::attestation

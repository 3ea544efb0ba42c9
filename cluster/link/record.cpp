#include "cluster/link/record.hpp"

#include "adapters/octets/octets.hpp"

#include <algorithm>
#include <cassert>

namespace custos::cluster::link {

namespace {

/// Lengths of content that a kind may have.
struct size_range {
  std::size_t least;
  std::size_t most;
};

std::optional<size_range> sizes_of(std::uint8_t kind) {
  switch (static_cast<record_kind>(kind)) {
  case record_kind::hello:
    return size_range{1, control_bytes_max};
  case record_kind::refusal:
  case record_kind::ready:
    return size_range{1, 1};
  case record_kind::accept:
    return size_range{accept_bytes, accept_bytes};
  case record_kind::frame:
    return size_range{0, frame_bytes_max};
  case record_kind::alive:
  case record_kind::clash:
    return size_range{0, 0};
  case record_kind::probe:
  case record_kind::echo:
    return size_range{probe_bytes, probe_bytes};
  }
  return std::nullopt;
}

} // namespace

bytes write_record(record_kind kind, byte_view content) {
  [[maybe_unused]] const auto sizes = sizes_of(static_cast<std::uint8_t>(kind));
  assert(sizes && content.size() >= sizes->least && content.size() <= sizes->most);
  octet_writer out(record_header_bytes + content.size());
  out(static_cast<std::uint32_t>(content.size() + 1), kind, content);
  return out.take();
}

bytes write_number(std::uint64_t number) {
  return to_bytes(encode_number<8>(number));
}

std::uint64_t read_number(byte_view octets) {
  assert(octets.size() == 8);
  return decode_number(octets);
}

result<void> record_reader::begin() {
  const std::size_t length = decode_number(byte_view(header_).first(4));
  const auto sizes = sizes_of(header_[4]);
  if (!sizes)
    return field_error(errc::malformed, "kind",
                       "link record: unknown kind " + std::to_string(header_[4]));
  current_.kind = static_cast<record_kind>(header_[4]);
  if (current_.kind == record_kind::frame && !frames_)
    return field_error(errc::malformed, "kind", "link record: a frame before the link is open");
  if (length == 0 || length - 1 < sizes->least)
    return field_error(errc::malformed, "length",
                       "link record: expected at least " + std::to_string(sizes->least + 1) +
                           " octets");
  if (length - 1 > sizes->most)
    return field_error(errc::too_large, "length",
                       "link record: expected at most " + std::to_string(sizes->most + 1) +
                           " octets");
  content_size_ = length - 1;
  return {};
}

result<std::optional<record>> record_reader::feed(byte_view octets, std::size_t& taken) {
  taken = 0;
  while (header_size_ < record_header_bytes) {
    if (taken == octets.size())
      return std::optional<record>();
    header_[header_size_++] = octets[taken++];
    if (header_size_ == record_header_bytes)
      CUSTOS_CHECK(begin());
  }
  const auto missing = content_size_ - current_.content.size();
  const auto part = octets.subspan(taken, std::min(missing, octets.size() - taken));
  current_.content.insert(current_.content.end(), part.begin(), part.end());
  taken += part.size();
  if (part.size() < missing)
    return std::optional<record>();
  header_size_ = 0;
  content_size_ = 0;
  return std::optional<record>(std::exchange(current_, record()));
}

} // namespace custos::cluster::link

#include "actors/disks/root/boot/verified_header.hpp"

#include "adapters/luks/metadata.hpp"
#include "adapters/luks/quick_digest.hpp"
#include "messages/subjects.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>

namespace custos::root {

namespace {

constexpr std::size_t copy_block_bytes = 65536;

/// Copies a range to the same offset in `to`. An error leaves one of the streams in a failed state.
void copy_extent(std::istream& from, std::ostream& to, std::uint64_t offset, std::uint64_t size) {
  from.seekg(static_cast<std::streamoff>(offset));
  to.seekp(static_cast<std::streamoff>(offset));
  std::array<char, copy_block_bytes> block{};
  for (auto left = size; left != 0 && from && to;) {
    const auto count = std::min<std::uint64_t>(left, block.size());
    from.read(block.data(), static_cast<std::streamsize>(count));
    to.write(block.data(), from.gcount());
    left -= count;
  }
}

/// Writes a sparse file without the other key slots. A whole header usually has 16 MiB, and a
/// dozen of those would not fit into the /run of a small machine.
result<void> copy_header(const bound_volume& v, const std::string& copy) {
  CUSTOS_TRY(const auto metadata, v.volume.metadata());
  CUSTOS_TRY(const auto parts, luks::read_header_extents(metadata, v.token.slot));
  std::ifstream from(v.volume.device(), std::ios::binary);
  std::ofstream to(copy, std::ios::binary | std::ios::trunc);
  copy_extent(from, to, 0, parts.metadata_bytes);
  copy_extent(from, to, parts.slot_offset, parts.slot_bytes);
  to.close();
  std::error_code failed;
  std::filesystem::resize_file(copy, parts.total_bytes, failed);
  if (!from)
    return make_error(errc::storage_failure, "its header cannot be read");
  if (!to || failed)
    return make_error(errc::storage_failure, "its header cannot be copied to " + copy);
  return {};
}

result<void> verify_layout(const luks::volume& header, const known_volume& known) {
  CUSTOS_TRY(const auto layout, header.layout());
  if (known.layout.empty() && !layout.is_standard)
    return make_error(errc::forbidden, "its layout was not recorded, and is not a standard one: " +
                                           layout.segment + ". If it is correct, bind it again");
  if (!known.layout.empty() && layout.segment != known.layout)
    return make_error(errc::forbidden, "its layout has changed from " + known.layout + " to " +
                                           layout.segment + ". If you changed it, bind it again");
  return {};
}

/// Returns the quick digest of the verified volume key.
result<bytes> verify_contents(const bound_volume& v, const known_volume& known,
                              const crypto::secret_bytes& key, const luks::volume& header) {
  CUSTOS_CHECK(verify_layout(header, known));
  CUSTOS_TRY(const auto volume_key, header.volume_key(key, v.token.slot));
  if (header.uuid() != v.volume.uuid() || fingerprint_of(volume_key) != known.fingerprint)
    return make_error(errc::forbidden, "it is not the volume that was bound, or it was "
                                       "re-encrypted since: bind it again");
  // volume_key() also reads a slot that is not assigned to the data, whereas test() refuses it.
  CUSTOS_CHECK(header.test(v.token.slot, key));
  return luks::quick_digest_of(volume_key, header.uuid());
}

/// Nothing rests on `quick_digest`, because all checks are made on the copy that has it.
result<bytes> verify_copy(const bound_volume& v, const known_volume& known,
                          const crypto::secret_bytes& key, const std::string& copy,
                          byte_view quick_digest) {
  CUSTOS_CHECK(copy_header(v, copy));
  if (!quick_digest.empty()) {
    CUSTOS_TRY(const auto metadata, v.volume.metadata());
    CUSTOS_CHECK(luks::write_quick_digest(copy, metadata, v.volume.uuid(), quick_digest));
  }
  CUSTOS_TRY(const auto header, luks::volume::open(copy));
  return verify_contents(v, known, key, header);
}

/// Rewords a failure so that it names the volume instead of the file `copy` that was verified.
result<bytes> explain_verification(const bound_volume& v, result<bytes> verified,
                                   const std::string& copy) {
  if (verified)
    return verified;
  auto why = std::move(verified).failure();
  why.message = v.volume.device() + ": " + without_subject(why.message, copy);
  if (why.code == errc::forbidden)
    why.message += ". If you have not changed the volume, do not type a key: it may be a forgery";
  return why;
}

} // namespace

result<bytes> copy_verified_header(const bound_volume& v, const known_volume& known,
                                   const crypto::secret_bytes& key, const std::string& copy) {
  if (!v.token.quick_digest.empty())
    if (auto quickly = verify_copy(v, known, key, copy, v.token.quick_digest))
      return quickly;
  return explain_verification(v, verify_copy(v, known, key, copy, {}), copy);
}

result<void> verify_header(const bound_volume& v, const known_volume& known,
                           const crypto::secret_bytes& key) {
  CUSTOS_CHECK(
      explain_verification(v, verify_contents(v, known, key, v.volume), v.volume.device()));
  return {};
}

} // namespace custos::root

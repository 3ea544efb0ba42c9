#include "adapters/luks/quick_digest.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/crypto/pbkdf2.hpp"
#include "adapters/luks/metadata.hpp"

#include <fstream>

namespace custos::luks {

namespace {

// These are members of the binary header (LUKS2 On-Disk Format, 2.1).
constexpr std::size_t checksum_name_offset = 72;
constexpr std::size_t checksum_name_bytes = 32;
constexpr std::size_t checksum_offset = 448;
constexpr std::size_t checksum_bytes = 64;

crypto::sha256_digest quick_salt_of(const std::string& uuid) {
  return crypto::sha256(as_bytes("custos quick digest " + uuid));
}

void put_padded(std::string& header, std::size_t offset, std::size_t size, std::string_view value) {
  header.replace(offset, size, size, '\0');
  header.replace(offset, value.size(), value);
}

} // namespace

result<bytes> quick_digest_of(const crypto::secret_bytes& volume_key, const std::string& uuid) {
  CUSTOS_TRY(const auto digest,
             crypto::pbkdf2_sha256(volume_key.reveal_secret(), quick_salt_of(uuid),
                                   random_key_iterations, quick_digest_bytes));
  return to_bytes(digest.reveal_secret());
}

result<void> write_quick_digest(const std::string& copy, std::string_view metadata,
                                const std::string& uuid, byte_view digest) {
  CUSTOS_TRY(const auto area, with_quick_digest(metadata, crypto::base64(quick_salt_of(uuid)),
                                                crypto::base64(digest)));
  std::fstream file(copy, std::ios::binary | std::ios::in | std::ios::out);
  for (const std::size_t start : {std::size_t{0}, binary_header_bytes + area.size()}) {
    std::string header(binary_header_bytes, '\0');
    file.seekg(static_cast<std::streamoff>(start));
    file.read(header.data(), static_cast<std::streamsize>(header.size()));
    header += area;
    put_padded(header, checksum_name_offset, checksum_name_bytes, "sha256");
    put_padded(header, checksum_offset, checksum_bytes, "");
    put_padded(header, checksum_offset, checksum_bytes, as_text(crypto::sha256(as_bytes(header))));
    file.seekp(static_cast<std::streamoff>(start));
    file.write(header.data(), static_cast<std::streamsize>(header.size()));
  }
  file.close();
  if (!file)
    return make_error(errc::storage_failure, copy + " cannot be written");
  return {};
}

} // namespace custos::luks

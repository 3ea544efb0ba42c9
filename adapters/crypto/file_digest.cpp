#include "adapters/crypto/file_digest.hpp"

#include "adapters/crypto/sha256_stream.hpp"

#include <filesystem>
#include <fstream>

namespace custos::crypto {

result<sha256_digest> sha256_of_file(const std::string& path) {
  std::error_code failed;
  std::ifstream in;
  if (std::filesystem::is_regular_file(path, failed))
    in.open(path, std::ios::binary);
  sha256_stream digest;
  std::string block(1U << 16U, '\0');
  while (in.is_open() && in) {
    in.read(block.data(), static_cast<std::streamsize>(block.size()));
    digest.add(as_bytes(block).first(static_cast<std::size_t>(in.gcount())));
  }
  if (!in.eof() || in.bad())
    return field_error(errc::not_found, path,
                       failed ? failed.message() : "expected a regular file that you may read");
  return digest.finish();
}

} // namespace custos::crypto

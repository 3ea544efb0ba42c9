#include "adapters/process/private_key_file.hpp"

#include "adapters/files/files.hpp"

namespace custos::runtime {

result<crypto::key> read_private_key(const std::string& file) {
  CUSTOS_TRY(auto pem, files::read_text_file(file, files::pem_file_bytes_max));
  auto key = crypto::private_key_from_pem(as_bytes(pem));
  crypto::wipe(pem.data(), pem.size());
  return key ? std::move(key) : field_error(errc::malformed, file, key.failure().message);
}

} // namespace custos::runtime

#include "actors/disks/root/bind/passphrase.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/files/files.hpp"
#include "adapters/process/password_input.hpp"

namespace custos::root {

namespace {

/// The default limit of cryptsetup(8).
constexpr std::size_t luks_key_file_bytes_max = 8U << 20U;

} // namespace

result<crypto::secret_bytes> read_passphrase(const std::string& password_file,
                                             const std::string& key_file,
                                             const std::string& device) {
  if (key_file.empty())
    return runtime::read_password(password_file, device, false);
  CUSTOS_TRY(auto content, files::read_octet_file(key_file == "-" ? "/dev/stdin" : key_file,
                                                  luks_key_file_bytes_max));
  crypto::secret_bytes key(as_bytes(content));
  crypto::wipe(content.data(), content.size());
  return key;
}

} // namespace custos::root

#include "runtime/host/hierarchy_password.hpp"

#include "adapters/crypto/secret_encoding.hpp"

#include "adapters/process/password_input.hpp"
#include "adapters/tpm/host_tpm.hpp"

#include <cstdlib>
#include <filesystem>

namespace custos::runtime {

namespace {

constexpr std::string_view of_systemd = "credential:";
constexpr std::string_view in_hex = "hex:";

result<std::string> file_of(std::string_view option, const std::string& from) {
  if (from.rfind(of_systemd, 0) != 0)
    return from;
  const char* const folder = std::getenv("CREDENTIALS_DIRECTORY");
  if (folder == nullptr)
    return field_error(errc::not_found, std::string(option),
                       "$CREDENTIALS_DIRECTORY is not set: give the credential to the service with "
                       "LoadCredential= or LoadCredentialEncrypted=");
  return (std::filesystem::path(folder) / from.substr(of_systemd.size())).string();
}

} // namespace

result<crypto::secret_ptr> read_hierarchy_password(std::string_view option,
                                                   const std::string& from) {
  if (from.empty())
    return crypto::secret_ptr();
  const auto wrong = [&](errc code, const std::string& what) {
    return field_error(code, std::string(option), from + ": " + what);
  };
  CUSTOS_TRY(const auto file, file_of(option, from));
  std::error_code failed;
  const auto found = std::filesystem::status(file, failed);
  if ((found.permissions() & std::filesystem::perms::others_all) != std::filesystem::perms::none &&
      std::filesystem::is_regular_file(found))
    return wrong(errc::forbidden, "expected a file that others cannot use (chmod 600)");
  auto password = read_password(file, {}, false);
  if (!password)
    return wrong(password.failure().code, password.failure().message);
  const auto text = as_text(password->reveal_secret());
  if (text.starts_with(in_hex)) {
    password = crypto::secret_from_hex(crypto::secret_bytes(as_bytes(text.substr(in_hex.size()))));
    if (!password)
      return wrong(errc::invalid_argument, "expected pairs of hexadecimal digits after hex:");
  }
  if (password->empty() || password->size() > tpm::hierarchy_password_bytes_max)
    return wrong(errc::invalid_argument, "expected a password of 1 to " +
                                             std::to_string(tpm::hierarchy_password_bytes_max) +
                                             " bytes");
  return std::make_shared<const crypto::secret_bytes>(*std::move(password));
}

} // namespace custos::runtime

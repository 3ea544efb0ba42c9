#include "adapters/luks/volume.hpp"

#include <cerrno>
#include <cstring>
#include <libcryptsetup.h>
#include <system_error>
#include <unistd.h>

namespace custos::luks {

namespace {

/// The fewest that the library takes (NIST SP 800-132, 5.2).
constexpr std::uint32_t iterations = 1000;

const char* chars_of(const crypto::secret_bytes& secret) {
  return as_text(secret.reveal_secret()).data();
}

void keep_complaint(int level, const char* message, void* into) {
  if (level != CRYPT_LOG_ERROR || into == nullptr)
    return;
  auto& said = *static_cast<std::string*>(into);
  said = message;
  said.erase(said.find_last_not_of(".\n") + 1);
}

} // namespace

void volume::release::operator()(crypt_device* handle) const {
  crypt_free(handle);
}

error volume::failure(const std::string& doing, int negative_errno) const {
  const int cause = -negative_errno;
  const auto why = said_->empty() ? std::generic_category().message(cause) : *said_;
  said_->clear();
  const auto code = cause == ENOENT   ? errc::not_found
                    : cause == EACCES ? errc::forbidden
                                      : errc::storage_failure;
  return make_error(code, device_ + ": " + doing + ": " + why);
}

result<volume> volume::open(const std::string& device) {
  volume out(device);
  if (::access(device.c_str(), R_OK) != 0)
    return out.failure("cannot be read", -errno);
  crypt_device* handle = nullptr;
  if (const int rc = crypt_init(&handle, device.c_str()); rc < 0)
    return out.failure("cannot be read", rc);
  out.handle_.reset(handle);
  crypt_set_log_callback(handle, keep_complaint, out.said_.get());
  const int rc = crypt_load(handle, CRYPT_LUKS, nullptr);
  if (rc == -EINVAL)
    return make_error(errc::malformed, device + ": expected a LUKS volume; `lsblk --fs` shows "
                                                "those as crypto_LUKS");
  if (rc < 0)
    return out.failure("its header cannot be read", rc);
  if (std::strcmp(crypt_get_type(handle), CRYPT_LUKS2) != 0)
    return make_error(errc::unsupported,
                      device + ": expected LUKS2, found LUKS1; `cryptsetup convert --type luks2` "
                               "converts a volume that is not open");
  return out;
}

std::string volume::uuid() const {
  return crypt_get_uuid(handle_.get());
}

result<std::string> volume::metadata() const {
  const char* document = nullptr;
  if (const int rc = crypt_dump_json(handle_.get(), &document, 0); rc < 0)
    return failure("its header cannot be read", rc);
  return std::string(document);
}

result<data_layout> volume::layout() const {
  CUSTOS_TRY(const auto document, metadata());
  auto found = read_data_layout(document);
  if (!found)
    found.failure().message.insert(0, device_ + ": ");
  return found;
}

result<crypto::secret_bytes> volume::volume_key(const crypto::secret_bytes& passphrase,
                                                std::optional<int> slot) const {
  const int expected = crypt_get_volume_key_size(handle_.get());
  if (expected <= 0)
    return make_error(errc::malformed, device_ + ": the volume has no key slot");
  auto size = static_cast<std::size_t>(expected);
  crypto::secret_bytes key(size);
  const int rc =
      crypt_volume_key_get(handle_.get(), slot.value_or(CRYPT_ANY_SLOT),
                           reinterpret_cast<char*>(key.writable_secret().data()), &size,
                           passphrase.empty() ? "" : chars_of(passphrase), passphrase.size());
  if (rc == -EPERM)
    return make_error(errc::forbidden, device_ + ": no key slot takes this passphrase");
  if (rc < 0)
    return failure("cannot be unlocked", rc);
  return key;
}

result<void> volume::test(int slot, const crypto::secret_bytes& passphrase) const {
  const int rc = crypt_activate_by_passphrase(handle_.get(), nullptr, slot, chars_of(passphrase),
                                              passphrase.size(), 0);
  if (rc == -EPERM || rc == -ENOENT)
    return make_error(errc::forbidden,
                      device_ + ": key slot " + std::to_string(slot) + " does not take the key");
  if (rc < 0)
    return failure("key slot " + std::to_string(slot) + " cannot be tested", rc);
  return {};
}

result<int> volume::add_slot(const crypto::secret_bytes& volume_key,
                             const crypto::secret_bytes& passphrase) {
  crypt_pbkdf_type quick{};
  quick.type = CRYPT_KDF_PBKDF2;
  quick.hash = "sha256";
  quick.iterations = iterations;
  quick.flags = CRYPT_PBKDF_NO_BENCHMARK;
  int rc = crypt_set_pbkdf_type(handle_.get(), &quick);
  if (rc >= 0)
    rc =
        crypt_keyslot_add_by_volume_key(handle_.get(), CRYPT_ANY_SLOT, chars_of(volume_key),
                                        volume_key.size(), chars_of(passphrase), passphrase.size());
  if (rc < 0)
    return failure("no key slot can be added", rc);
  return rc;
}

result<void> volume::remove_slot(int slot) {
  const auto state = crypt_keyslot_status(handle_.get(), slot);
  if (state == CRYPT_SLOT_INACTIVE)
    return {};
  if (state == CRYPT_SLOT_ACTIVE_LAST)
    return make_error(errc::forbidden, device_ + ": key slot " + std::to_string(slot) +
                                           " is the last one; without it the data would be lost");
  if (const int rc = crypt_keyslot_destroy(handle_.get(), slot); rc < 0)
    return failure("key slot " + std::to_string(slot) + " cannot be removed", rc);
  return {};
}

int volume::token_number(const char* type) const {
  for (int number = 0; number < crypt_token_max(CRYPT_LUKS2); ++number) {
    const char* found = nullptr;
    const auto state = crypt_token_status(handle_.get(), number, &found);
    if (state != CRYPT_TOKEN_INVALID && state != CRYPT_TOKEN_INACTIVE && found != nullptr &&
        std::strcmp(found, type) == 0)
      return number;
  }
  return CRYPT_ANY_TOKEN;
}

std::optional<std::string> volume::token(const char* type) const {
  const int number = token_number(type);
  const char* document = nullptr;
  if (number == CRYPT_ANY_TOKEN || crypt_token_json_get(handle_.get(), number, &document) < 0)
    return std::nullopt;
  return document;
}

result<void> volume::set_token(const char* type, const std::optional<std::string>& document) {
  const int number = token_number(type);
  if (!document && number == CRYPT_ANY_TOKEN)
    return {};
  const int rc =
      crypt_token_json_set(handle_.get(), number, document ? document->c_str() : nullptr);
  if (rc < 0)
    return failure("its header cannot be written", rc);
  return {};
}

} // namespace custos::luks

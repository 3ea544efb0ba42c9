#include "adapters/luks/volume.hpp"

#include "adapters/files/descriptor.hpp"
#include "adapters/luks/assigned_slot.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <libcryptsetup.h>
#include <unistd.h>

namespace custos::luks {

namespace {

constexpr std::uint64_t luks_sector_bytes = 512;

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
  const auto why = said_->empty() ? files::reason(cause) : *said_;
  said_->clear();
  const auto code = cause == ENOENT   ? errc::not_found
                    : cause == EACCES ? errc::forbidden
                                      : errc::storage_failure;
  auto out = make_error(code, device_ + ": " + doing + ": " + why);
  if (cause == ENOSPC) { // The library reports a full disk as EIO.
    out.check = header_full_check;
    out.message = device_ + ": " + doing +
                  ": the header is full. Remove tokens or key slots that you do not need; "
                  "`cryptsetup luksDump` lists them";
  }
  return out;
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
    return make_error(
        errc::unsupported,
        device + ": expected LUKS2, found LUKS1; `cryptsetup convert --type luks2` "
                 "converts a volume that is not open. If Clevis has used it, first test a "
                 "passphrase, and then run `clevis luks unbind` for each slot and `luksmeta nuke`");
  CUSTOS_CHECK(out.read_contents());
  return out;
}

result<void> volume::read_contents() {
  const char* document = nullptr;
  if (const int rc = crypt_dump_json(handle_.get(), &document, 0); rc < 0)
    return failure("its header cannot be read", rc);
  metadata_ = document;
  auto contents = read_header_contents(metadata_);
  if (!contents)
    return make_error(contents.failure().code, device_ + ": " + contents.failure().message);
  contents_ = *std::move(contents);
  return {};
}

result<void> volume::change(const std::string& doing,
                            const std::function<int(crypt_device*)>& write) {
  // A failed call can leave the library's copy of the header damaged, so each write gets its own
  // copy. The library itself refuses the write if the header changes after this load.
  CUSTOS_TRY(auto next, open(device_));
  if (next.uuid() != uuid() || next.metadata_ != metadata_)
    return make_error(errc::storage_failure, device_ + ": " + doing +
                                                 ": the header has changed since it was read. Run "
                                                 "the command again");
  if (is_being_reencrypted())
    return make_error(errc::storage_failure, device_ + ": " + doing +
                                                 ": the volume is being re-encrypted. Finish that "
                                                 "first");
  // The library ignores a failed sync. A descriptor that was open before the failure reports it.
  const auto witness = files::open_file(device_);
  if (!witness)
    return failure(doing, -errno);
  if (const int rc = write(next.handle_.get()); rc < 0)
    return next.failure(doing, rc);
  if (::fsync(witness.get()) != 0)
    return failure(doing, -EIO);
  CUSTOS_CHECK(next.read_contents());
  std::swap(*this, next);
  return {};
}

std::string volume::uuid() const {
  return crypt_get_uuid(handle_.get());
}

result<std::string> volume::metadata() const {
  return metadata_;
}

result<data_layout> volume::layout() const {
  CUSTOS_TRY(const auto document, metadata());
  auto found = read_data_layout(document);
  if (!found)
    found.failure().message.insert(0, device_ + ": ");
  return found;
}

bool volume::is_detached() const {
  const auto offset = crypt_get_data_offset(handle_.get()) * luks_sector_bytes;
  std::error_code no_file;
  const auto size = std::filesystem::file_size(device_, no_file);
  return offset == 0 || (!no_file && size <= offset);
}

bool volume::is_being_reencrypted() const {
  return crypt_reencrypt_status(handle_.get(), nullptr) != CRYPT_REENCRYPT_NONE;
}

std::optional<key_slot> volume::slot(int number) const {
  const auto found = std::ranges::find(contents_.slots, number, &key_slot::number);
  return found == contents_.slots.end() ? std::nullopt : std::optional(*found);
}

result<int> volume::read_volume_key(const crypto::secret_bytes& passphrase, std::optional<int> slot,
                                    crypto::secret_bytes& key) const {
  const int expected = crypt_get_volume_key_size(handle_.get());
  if (expected <= 0)
    return make_error(errc::malformed, device_ + ": the volume has no key slot");
  auto size = static_cast<std::size_t>(expected);
  key = crypto::secret_bytes(size);
  const int rc =
      crypt_volume_key_get(handle_.get(), slot.value_or(CRYPT_ANY_SLOT),
                           reinterpret_cast<char*>(key.writable_secret().data()), &size,
                           passphrase.empty() ? "" : chars_of(passphrase), passphrase.size());
  if (rc == -EPERM)
    return make_error(errc::forbidden, device_ + ": no key slot takes this passphrase");
  if (rc < 0)
    return failure("cannot be unlocked", rc);
  return rc;
}

result<crypto::secret_bytes> volume::volume_key(const crypto::secret_bytes& passphrase,
                                                std::optional<int> slot) const {
  crypto::secret_bytes key;
  CUSTOS_CHECK(read_volume_key(passphrase, slot, key));
  return key;
}

result<unlocked_slot> volume::unlock(const crypto::secret_bytes& passphrase) const {
  crypto::secret_bytes key;
  CUSTOS_TRY(const int number, read_volume_key(passphrase, std::nullopt, key));
  auto opened = slot(number);
  if (!opened)
    return make_error(errc::forbidden,
                      device_ + ": key slot " + std::to_string(number) + " does not open the data");
  return unlocked_slot{*std::move(opened), std::move(key)};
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
                             const crypto::secret_bytes& passphrase,
                             const std::vector<int>& reserved) {
  const int token = token_number(slots_token_type);
  if (token == CRYPT_ANY_TOKEN)
    return make_error(errc::internal, device_ + ": no token would record the new key slot");
  for (int number = 0; number < crypt_keyslot_max(CRYPT_LUKS2); ++number) {
    if (crypt_keyslot_status(handle_.get(), number) != CRYPT_SLOT_INACTIVE ||
        std::ranges::find(reserved, number) != reserved.end())
      continue;
    CUSTOS_CHECK(change("no key slot can be added", [&](crypt_device* handle) {
      return add_assigned_slot(handle, token, number, as_text(volume_key.reveal_secret()),
                               as_text(passphrase.reveal_secret()));
    }));
    return number;
  }
  return make_error(errc::storage_failure,
                    device_ + ": no key slot can be added: all are in use. Remove one that you do "
                              "not need; `cryptsetup luksDump` lists them");
}

result<void> volume::remove_slot(int slot) {
  const auto state = crypt_keyslot_status(handle_.get(), slot);
  if (state == CRYPT_SLOT_INACTIVE)
    return {};
  if (state == CRYPT_SLOT_ACTIVE_LAST)
    return make_error(errc::forbidden, device_ + ": key slot " + std::to_string(slot) +
                                           " is the last one; without it the data would be lost");
  return change("key slot " + std::to_string(slot) + " cannot be removed",
                [slot](crypt_device* handle) { return crypt_keyslot_destroy(handle, slot); });
}

std::vector<int> volume::token_numbers(const char* type) const {
  std::vector<int> out;
  for (int number = 0; number < crypt_token_max(CRYPT_LUKS2); ++number) {
    const char* found = nullptr;
    const auto state = crypt_token_status(handle_.get(), number, &found);
    if (state != CRYPT_TOKEN_INVALID && state != CRYPT_TOKEN_INACTIVE && found != nullptr &&
        std::strcmp(found, type) == 0)
      out.push_back(number);
  }
  return out;
}

int volume::token_number(const char* type) const {
  const auto numbers = token_numbers(type);
  return numbers.empty() ? CRYPT_ANY_TOKEN : numbers.front();
}

std::optional<std::string> volume::token(const char* type) const {
  const int number = token_number(type);
  const char* document = nullptr;
  if (number == CRYPT_ANY_TOKEN || crypt_token_json_get(handle_.get(), number, &document) < 0)
    return std::nullopt;
  return document;
}

int volume::free_token_number(const char* type) const {
  // The record of slots is written first. It takes a high number, so that the binding still gets
  // the lowest, where scripts may expect it.
  if (std::strcmp(type, slots_token_type) == 0)
    for (int number = crypt_token_max(CRYPT_LUKS2) - 1; number >= 0; --number)
      if (crypt_token_status(handle_.get(), number, nullptr) == CRYPT_TOKEN_INACTIVE)
        return number;
  return CRYPT_ANY_TOKEN;
}

result<void> volume::set_token(const char* type, const std::optional<std::string>& document) {
  int number = token_number(type);
  if (!document && number == CRYPT_ANY_TOKEN)
    return {};
  if (number == CRYPT_ANY_TOKEN)
    number = free_token_number(type);
  return change("its header cannot be written", [&](crypt_device* handle) {
    return crypt_token_json_set(handle, number, document ? document->c_str() : nullptr);
  });
}

std::vector<int> volume::assigned_slots(const char* type) const {
  return slots_of_token(token_number(type));
}

std::vector<int> volume::slots_of_token(int token) const {
  std::vector<int> out;
  for (const auto& s : contents_.slots)
    if (token != CRYPT_ANY_TOKEN && crypt_token_is_assigned(handle_.get(), token, s.number) == 0)
      out.push_back(s.number);
  return out;
}

result<void> volume::remove_token(int token) {
  return change(
      "token " + std::to_string(token) + " cannot be removed",
      [token](crypt_device* handle) { return crypt_token_json_set(handle, token, nullptr); });
}

result<void> volume::test_plugin(const char* type) const {
  const char* const folder = crypt_token_external_path();
  if (folder == nullptr)
    return make_error(errc::unsupported,
                      device_ + ": this libcryptsetup was built without support for plug-ins");
  const int token = token_number(type);
  if (token == CRYPT_ANY_TOKEN ||
      crypt_activate_by_token(handle_.get(), nullptr, token, nullptr, 0) < 0)
    return make_error(errc::unavailable, device_ + ": the plug-in " + folder +
                                             "/libcryptsetup-token-" + type +
                                             ".so is missing or did not unlock it");
  return {};
}

} // namespace custos::luks

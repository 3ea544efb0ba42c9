#pragma once
// The header of a LUKS2 volume, through libcryptsetup: key slots and tokens. Nothing is mapped, so
// it works on files, too. Messages of errors begin with the device. Thread rule: one thread; all
// calls block.

#include "adapters/luks/metadata.hpp"
#include "messages/error.hpp"
#include "messages/secret_bytes.hpp"

#include <memory>
#include <optional>
#include <string>

struct crypt_device;

namespace custos::luks {

class volume {
public:
  /// errc::not_found, errc::forbidden, errc::malformed (no LUKS), errc::unsupported (LUKS1).
  static result<volume> open(const std::string& device);

  [[nodiscard]] const std::string& device() const { return device_; }
  [[nodiscard]] std::string uuid() const;
  /// Returns the JSON metadata of the header as it was loaded.
  [[nodiscard]] result<std::string> metadata() const;
  /// Returns the layout of the data. It fails as read_data_layout() does.
  [[nodiscard]] result<data_layout> layout() const;

  /// The key of the data, by that slot or by any, which may take seconds for each that a person's
  /// passphrase has. errc::forbidden: none takes this one.
  [[nodiscard]] result<crypto::secret_bytes> volume_key(const crypto::secret_bytes& passphrase,
                                                        std::optional<int> slot = {}) const;
  /// errc::forbidden: that slot does not take this passphrase.
  [[nodiscard]] result<void> test(int slot, const crypto::secret_bytes& passphrase) const;
  /// The new slot's number. For random passphrases only: the derivation is as quick as it can be.
  result<int> add_slot(const crypto::secret_bytes& volume_key,
                       const crypto::secret_bytes& passphrase);
  result<void> remove_slot(int slot);

  /// The JSON of the first token of that type.
  [[nodiscard]] std::optional<std::string> token(const char* type) const;
  /// Takes that one's place, whole or not at all. No document: it is removed.
  result<void> set_token(const char* type, const std::optional<std::string>& document);

private:
  struct release {
    void operator()(crypt_device* handle) const;
  };
  explicit volume(std::string device) : device_(std::move(device)) {}
  [[nodiscard]] int token_number(const char* type) const;
  [[nodiscard]] error failure(const std::string& doing, int negative_errno) const;

  std::string device_;
  /// The library's last complaint. On the heap: the library keeps its address.
  std::unique_ptr<std::string> said_ = std::make_unique<std::string>();
  std::unique_ptr<crypt_device, release> handle_;
};

} // namespace custos::luks

#pragma once
// The header of a LUKS2 volume, through libcryptsetup: key slots and tokens. Nothing is mapped, so
// it works on files, too. Messages of errors begin with the device. Thread rule: one thread; all
// calls block.
//
// An object shows the header as it was loaded, with its own successful writes. A write fails, and
// changes nothing, if the header on the disk differs from that. So no write rests on a decision
// that another program, or a failed write that reached the disk, has made obsolete.

#include "adapters/luks/metadata.hpp"
#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <functional>
#include <memory>
#include <optional>
#include <string>

struct crypt_device;

namespace custos::luks {

/// The member `check` of the error if a token does not fit into the header.
inline constexpr const char* header_full_check = "header-full";

struct unlocked_slot {
  key_slot slot;
  crypto::secret_bytes volume_key;
};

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
  /// Returns true if the device has only the header, and the data is stored elsewhere.
  [[nodiscard]] bool is_detached() const;
  [[nodiscard]] bool is_being_reencrypted() const;
  [[nodiscard]] std::size_t free_metadata_bytes() const { return contents_.free_bytes; }

  /// Returns the key slots that open the data.
  [[nodiscard]] std::vector<key_slot> slots() const { return contents_.slots; }
  /// Returns nullopt unless a key slot with this number opens the data.
  [[nodiscard]] std::optional<key_slot> slot(int number) const;

  /// The key of the data, by that slot or by any, which may take seconds for each that a person's
  /// passphrase has. errc::forbidden: none takes this one.
  [[nodiscard]] result<crypto::secret_bytes> volume_key(const crypto::secret_bytes& passphrase,
                                                        std::optional<int> slot = {}) const;
  /// Does the same as volume_key(), and also returns the slot that took the passphrase.
  [[nodiscard]] result<unlocked_slot> unlock(const crypto::secret_bytes& passphrase) const;
  /// errc::forbidden: that slot does not take this passphrase.
  [[nodiscard]] result<void> test(int slot, const crypto::secret_bytes& passphrase) const;
  /// Adds a key slot under the lowest free number that is not in `reserved`, and returns the
  /// number. The same write assigns it to the token of slots_token_type, which must exist. The
  /// passphrase must be random, because the derivation is as quick as it can be.
  result<int> add_slot(const crypto::secret_bytes& volume_key,
                       const crypto::secret_bytes& passphrase, const std::vector<int>& reserved);
  /// Wipes a key slot. Fails with errc::forbidden if it is the last one.
  result<void> remove_slot(int slot);

  /// The JSON of the first token of that type.
  [[nodiscard]] std::optional<std::string> token(const char* type) const;
  /// Takes that one's place, whole or not at all. No document: it is removed.
  result<void> set_token(const char* type, const std::optional<std::string>& document);
  /// Returns the key slots that the first token of that type lists.
  [[nodiscard]] std::vector<int> assigned_slots(const char* type) const;

  /// Returns the numbers of all tokens of that type, in ascending order.
  [[nodiscard]] std::vector<int> token_numbers(const char* type) const;
  /// Returns the key slots that the token with this number lists.
  [[nodiscard]] std::vector<int> slots_of_token(int token) const;
  result<void> remove_token(int token);
  /// Fails unless the installed plug-in for the first token of that type unlocks a key slot.
  [[nodiscard]] result<void> test_plugin(const char* type) const;

private:
  struct release {
    void operator()(crypt_device* handle) const;
  };
  explicit volume(std::string device) : device_(std::move(device)) {}
  [[nodiscard]] int token_number(const char* type) const;
  [[nodiscard]] int free_token_number(const char* type) const;
  [[nodiscard]] result<int> read_volume_key(const crypto::secret_bytes& passphrase,
                                            std::optional<int> slot,
                                            crypto::secret_bytes& key) const;
  result<void> read_contents();
  /// Runs `write`, which returns a negative errno if it fails, and syncs the device.
  result<void> change(const std::string& doing, const std::function<int(crypt_device*)>& write);
  [[nodiscard]] error failure(const std::string& doing, int negative_errno) const;

  std::string device_;
  std::string metadata_;
  header_contents contents_;
  /// The library's last complaint. On the heap: the library keeps its address.
  std::unique_ptr<std::string> said_ = std::make_unique<std::string>();
  std::unique_ptr<crypt_device, release> handle_;
};

} // namespace custos::luks

#pragma once
// Protects a coordinator's private keys on disk with a node key of its own (node_key.hpp).
//
//   FOLDER/NAME/      a node key. There are two only while one replaces the other.
//   FOLDER/current    the NAME that protects new keys. Without it, they are stored in plaintext.
//
// A protected key is the line "custos protected key 1 NAME", and the key's PKCS#8 under AES-KWP.

#include "adapters/crypto/crypto.hpp"
#include "cluster/secrets/node_key.hpp"

#include <map>

namespace custos::cluster {

/// A vault that is default-constructed protects nothing. Its const functions are thread-safe.
class key_vault {
public:
  /// Returns the vault's folder for a coordinator with this client key.
  static std::filesystem::path folder_beside(const std::string& client_key) {
    return client_key + ".protection";
  }
  /// Opens the node keys in a folder, which need not exist. Fails as read_node_key() does, but with
  /// errc::unavailable if the TPM may still appear.
  static result<key_vault> open(const std::filesystem::path& folder, const node_key_access& access);

  /// Protects keys from this source from now on. Those that were written earlier still open.
  result<void> change_source(const node_key_request& next);
  /// Deletes the earlier node keys. Call it when every key has been written again.
  result<void> drop_former_sources();
  [[nodiscard]] bool protects() const { return !current_.empty(); }

  /// Returns the key as it is stored: protected, or else as PKCS#8 in DER.
  [[nodiscard]] result<crypto::secret_bytes> encode(const crypto::key& key) const;
  /// Reads what encode() has returned, or PEM. Fails if another vault has protected the key.
  [[nodiscard]] result<crypto::key> decode(byte_view stored) const;
  /// These do the same with a file, which errors name.
  [[nodiscard]] result<void> write(const std::filesystem::path& file, const crypto::key& key) const;
  [[nodiscard]] result<crypto::key> read(const std::filesystem::path& file) const;

private:
  std::filesystem::path folder_;
  std::string current_;
  std::map<std::string, crypto::secret_ptr, std::less<>> node_keys_;
};

} // namespace custos::cluster

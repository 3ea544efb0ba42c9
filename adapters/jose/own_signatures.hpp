#pragma once
// The tokens that this process has recently signed with one key. Recognising one by its SHA-256 is
// much cheaper than verifying its signature. Thread-safe.

#include "adapters/crypto/crypto.hpp"

#include <mutex>
#include <string_view>
#include <vector>

namespace custos::jose {

class own_signatures {
public:
  /// Remembers a token. It may displace an earlier one.
  void add(std::string_view jws);
  /// Returns true only if exactly this token was added.
  [[nodiscard]] bool contains(std::string_view jws) const;

private:
  mutable std::mutex mutex_;
  std::vector<crypto::sha256_digest> digests_; ///< It is empty until the key has signed.
};

} // namespace custos::jose

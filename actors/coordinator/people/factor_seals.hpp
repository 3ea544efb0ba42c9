#pragma once
// Seals the secrets of second factors for the coordinator's store. The seal is derived from a
// private key that all coordinators share, and that is protected like their other keys.

#include "adapters/crypto/crypto.hpp"

#include <string_view>
#include <vector>

namespace custos::coordinator {

class factor_seals {
public:
  /// These seals open nothing, and cannot seal.
  factor_seals() = default;
  /// The first key seals. The others are those that a rekey has replaced.
  explicit factor_seals(const std::vector<crypto::key>& keys);

  [[nodiscard]] bool can_seal() const { return !secrets_.empty(); }
  /// Returns the sealed secret of this user in base64url. can_seal() must be true.
  [[nodiscard]] result<std::string> seal(std::string_view user, byte_view secret) const;
  /// Returns the secret. Fails unless one of the keys has sealed it for this user.
  [[nodiscard]] result<crypto::secret_bytes> open(std::string_view user,
                                                  std::string_view sealed) const;

private:
  [[nodiscard]] crypto::secret_bytes key_of(std::size_t which, std::string_view user) const;

  std::vector<crypto::secret_ptr> secrets_;
};

} // namespace custos::coordinator

#include "actors/coordinator/people/factor_seals.hpp"

namespace custos::coordinator {

factor_seals::factor_seals(const std::vector<crypto::key>& keys) {
  for (const auto& key : keys)
    secrets_.push_back(std::make_shared<const crypto::secret_bytes>(key.pkcs8_der()));
}

crypto::secret_bytes factor_seals::key_of(std::size_t which, std::string_view user) const {
  auto derived = crypto::hmac_sha256(secrets_.at(which)->reveal_secret(),
                                     {as_bytes("custos second factor of "), as_bytes(user)});
  crypto::secret_bytes out{byte_view(derived)};
  crypto::wipe(derived.data(), derived.size());
  return out;
}

result<std::string> factor_seals::seal(std::string_view user, byte_view secret) const {
  CUSTOS_TRY(const auto sealed, crypto::aes_kwp_wrap(key_of(0, user).reveal_secret(), secret));
  return crypto::base64url(sealed);
}

result<crypto::secret_bytes> factor_seals::open(std::string_view user,
                                                std::string_view sealed) const {
  CUSTOS_TRY(const auto wrapped, crypto::from_base64url(sealed));
  for (std::size_t i = 0; i < secrets_.size(); ++i)
    if (auto secret = crypto::aes_kwp_unwrap(key_of(i, user).reveal_secret(), wrapped))
      return secret;
  return make_error(errc::corrupted, "it was sealed with another principal.key");
}

} // namespace custos::coordinator

#include "actors/keyprovider/release/sealing.hpp"

#include "adapters/crypto/crypto.hpp"

#include <algorithm>
#include <utility>

namespace custos::keyprovider {

ciphertext_identity new_identity(const key_to_seal& what, wrap_algorithm algorithm) {
  ciphertext_identity identity;
  identity.algorithm = algorithm;
  identity.provider = what.provider;
  identity.primary_key_id = what.primary_key_id;
  if (what.owner)
    set_owner(identity, *what.owner);
  else
    std::ranges::copy(crypto::random_bytes(nonce_bytes), identity.nonce.begin());
  identity.context_hash = crypto::sha256(what.context);
  return identity;
}

result<sealed_key> sealed_with(const key_to_seal& what, ciphertext_identity identity,
                               const wrapped_key& wrapped, const crypto::secret_bytes& fresh) {
  CUSTOS_TRY(auto ciphertext, seal_key(identity, wrapped, fresh, what.context, *what.key));
  return sealed_key{std::move(identity), std::move(ciphertext)};
}

result<sealed_key> seal_here(const key_to_seal& what, const crypto::secret_bytes& primary_key) {
  const auto fresh = crypto::random_secret(fresh_key_bytes);
  CUSTOS_TRY(auto wrapped,
             crypto::aes_kwp_wrap(primary_key.reveal_secret(), fresh.reveal_secret()));
  return sealed_with(what, new_identity(what, wrap_algorithm::local_kwp),
                     {{}, std::move(wrapped), {}}, fresh);
}

result<crypto::secret_bytes> open_here(const key_to_open& what,
                                       const crypto::secret_bytes& primary_key) {
  const auto fresh =
      crypto::aes_kwp_unwrap(primary_key.reveal_secret(), what.parsed.wrapped.ciphertext);
  if (!fresh)
    return does_not_decrypt();
  return open_key(what.parsed, what.context, *fresh);
}

result<void> judge_for(const key_user& user, const kek_ciphertext& parsed, byte_view context) {
  const auto& provider = user.provider;
  if (parsed.identity.provider != provider.name)
    return field_error(errc::forbidden, "ciphertext", "the ciphertext belongs to another provider");
  CUSTOS_CHECK(check_owner(user, owner_of(parsed.identity), context));
  CUSTOS_CHECK(check_context(parsed, context));
  // Whoever asked that the primary key never leaves the server gets just that.
  if (parsed.identity.algorithm == wrap_algorithm::local_kwp &&
      provider.mode == primary_key_mode::remote)
    return field_error(errc::unsupported, "ciphertext",
                       "the ciphertext was made in local mode, and the provider's mode is remote; "
                       "mode automatic opens both");
  return {};
}

result<kek_ciphertext> read_for(const key_user& user, byte_view ciphertext, byte_view context) {
  CUSTOS_TRY(auto parsed, parse_ciphertext(ciphertext));
  CUSTOS_CHECK(judge_for(user, parsed, context));
  return parsed;
}

std::string key_detail(const ciphertext_identity& identity, byte_view ciphertext) {
  constexpr std::size_t name_bytes = 16;
  const auto digest = crypto::sha256(ciphertext);
  return "key=" + crypto::hex(byte_view(digest).first(name_bytes)) +
         " primary-key=" + identity.primary_key_id +
         " algorithm=" + std::to_string(static_cast<unsigned>(identity.algorithm));
}

std::string actor_name(std::string host) {
  return host.empty() ? "anonymous" : std::move(host);
}

std::string refusal_detail(const error& e) {
  return e.check.empty() ? e.message : e.check + ": " + e.message;
}

error not_on_record(std::uint32_t retry_after_s) {
  auto e = make_error(errc::unavailable, "the audit log cannot be written: no key is released");
  e.retry_after_s = retry_after_s;
  e.retryable = true;
  return e;
}

} // namespace custos::keyprovider

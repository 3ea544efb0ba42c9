#include "messages/protocol/keyprovider/ciphertext.hpp"

#include "adapters/octets/octets.hpp"

#include <algorithm>

namespace custos::keyprovider {

namespace {

/// The first byte of the primary key version marks version 2. In version 1 it is always 0.
constexpr std::uint32_t owned_version = 2;
static_assert(owner_id_bytes == nonce_bytes);

/// Returns false for version 2 with an unknown kind of owner, which must not pass as version 1.
bool has_known_owner_kind(const ciphertext_identity& identity) {
  const auto owner = owner_of(identity);
  return !owner || (owner->kind >= owner_kind::host && owner->kind <= owner_kind::shared);
}

error bad_form(std::string message) {
  return field_error(errc::malformed, "ciphertext", std::move(message));
}

/// Lengths of the three parts of a wrapped key, by algorithm.
struct wrap_lengths {
  std::size_t iv_min, iv_max, ciphertext, tag;
};

std::optional<wrap_lengths> lengths_of(wrap_algorithm algorithm) {
  switch (algorithm) {
  case wrap_algorithm::local_kwp: // RFC 5649, 4.1: 8 octets more than the padded key
    return wrap_lengths{0, 0, fresh_key_bytes + 8, 0};
  case wrap_algorithm::remote_gcm:
    return wrap_lengths{gcm_iv_bytes_min, gcm_iv_bytes_max, fresh_key_bytes, tag_bytes};
  case wrap_algorithm::remote_cbc: // PKCS#5: a whole block of padding behind two whole blocks
    return wrap_lengths{cbc_iv_bytes, cbc_iv_bytes, fresh_key_bytes + 16, 0};
  }
  return std::nullopt;
}

/// Returns the next `size` bytes, or an error that names the part in which the ciphertext ends.
result<byte_view> take_named(octet_reader& in, std::size_t size, std::string_view what) {
  const auto part = in.take(size);
  if (!in.ok())
    return bad_form("the ciphertext ends within the " + std::string(what));
  return part;
}

result<std::size_t> named_number(octet_reader& in, std::size_t width, std::string_view what) {
  CUSTOS_TRY(const byte_view encoded, take_named(in, width, what));
  return decode_number(encoded);
}

result<std::string> read_name(octet_reader& in, std::size_t width, std::size_t size_max,
                              std::string_view what) {
  CUSTOS_TRY(const std::size_t size, named_number(in, width, what));
  if (size == 0 || size > size_max)
    return bad_form("the " + std::string(what) + " of the ciphertext must have 1 to " +
                    std::to_string(size_max) + " bytes, not " + std::to_string(size));
  CUSTOS_TRY(const byte_view text, take_named(in, size, what));
  return std::string(as_text(text));
}

result<void> read_version_and_algorithm(octet_reader& in, ciphertext_identity& identity) {
  CUSTOS_TRY(const byte_view magic, take_named(in, ciphertext_magic.size(), "magic"));
  if (as_text(magic) != ciphertext_magic)
    return bad_form("a key ciphertext begins with CKEK; this does not");
  CUSTOS_TRY(const std::size_t version, named_number(in, 1, "version"));
  if (version != ciphertext_version)
    return field_error(errc::unsupported, "ciphertext",
                       "ciphertext version " + std::to_string(version) +
                           " is not known here; this release reads version 1");
  CUSTOS_TRY(const std::size_t algorithm, named_number(in, 1, "algorithm"));
  identity.algorithm = static_cast<wrap_algorithm>(algorithm);
  if (!lengths_of(identity.algorithm))
    return field_error(errc::unsupported, "ciphertext",
                       "ciphertext algorithm " + std::to_string(algorithm) +
                           " is not known here; this release reads algorithms 1, 2 and 3");
  return {};
}

result<ciphertext_identity> read_identity(octet_reader& in) {
  ciphertext_identity identity;
  CUSTOS_CHECK(read_version_and_algorithm(in, identity));
  CUSTOS_TRY(identity.provider, read_name(in, 1, provider_name_bytes_max, "provider name"));
  CUSTOS_TRY(identity.primary_key_id, read_name(in, 2, primary_key_id_bytes_max, "primary key id"));
  CUSTOS_TRY(const std::size_t key_version, named_number(in, 4, "primary key version"));
  identity.primary_key_version = static_cast<std::uint32_t>(key_version);
  if (identity.primary_key_version == 0)
    return bad_form("primary key versions count from 1");
  if (!has_known_owner_kind(identity))
    return field_error(errc::unsupported, "ciphertext",
                       "the ciphertext has a kind of owner that this release does not know");
  CUSTOS_TRY(const byte_view nonce, take_named(in, nonce_bytes, "nonce"));
  std::ranges::copy(nonce, identity.nonce.begin());
  CUSTOS_TRY(const byte_view hash, take_named(in, identity.context_hash.size(), "context hash"));
  std::ranges::copy(hash, identity.context_hash.begin());
  return identity;
}

result<bytes> read_part(octet_reader& in, std::size_t min, std::size_t max, std::string_view what) {
  CUSTOS_TRY(const std::size_t size, named_number(in, 1, what));
  if (size < min || size > max)
    return bad_form("the " + std::string(what) + " has " + std::to_string(size) +
                    " bytes, which its algorithm does not give");
  CUSTOS_TRY(const byte_view part, take_named(in, size, what));
  return to_bytes(part);
}

result<wrapped_key> read_wrapped(octet_reader& in, wrap_algorithm algorithm) {
  const auto want = *lengths_of(algorithm); // known: read_identity refused all others
  wrapped_key wrapped;
  CUSTOS_TRY(wrapped.iv, read_part(in, want.iv_min, want.iv_max, "wrapping IV"));
  CUSTOS_TRY(wrapped.ciphertext, read_part(in, want.ciphertext, want.ciphertext, "wrapped key"));
  CUSTOS_TRY(wrapped.tag, read_part(in, want.tag, want.tag, "wrapping tag"));
  return wrapped;
}

result<void> check_wrapped(wrap_algorithm algorithm, const wrapped_key& wrapped) {
  const auto want = lengths_of(algorithm);
  if (!want)
    return field_error(errc::invalid_argument, "algorithm", "no such wrapping algorithm");
  if (wrapped.iv.size() < want->iv_min || wrapped.iv.size() > want->iv_max ||
      wrapped.ciphertext.size() != want->ciphertext || wrapped.tag.size() != want->tag)
    return make_error(errc::unsupported,
                      "the wrapped key has " + std::to_string(wrapped.iv.size()) + "/" +
                          std::to_string(wrapped.ciphertext.size()) + "/" +
                          std::to_string(wrapped.tag.size()) +
                          " bytes of IV, ciphertext and tag, which no ciphertext of ours holds");
  return {};
}

result<octet_writer> write_identity(const ciphertext_identity& identity) {
  if (identity.provider.empty() || identity.provider.size() > provider_name_bytes_max)
    return field_error(errc::invalid_argument, "provider",
                       "a provider's name has 1 to " + std::to_string(provider_name_bytes_max) +
                           " bytes");
  if (identity.primary_key_id.empty() || identity.primary_key_id.size() > primary_key_id_bytes_max)
    return field_error(errc::invalid_argument, "primary_key_id",
                       "a primary key's id has 1 to " + std::to_string(primary_key_id_bytes_max) +
                           " bytes");
  if (identity.primary_key_version == 0)
    return field_error(errc::invalid_argument, "primary_key_version",
                       "primary key versions count from 1");
  octet_writer out(256 + identity.provider.size() + identity.primary_key_id.size());
  out.octets(as_bytes(ciphertext_magic)).number(ciphertext_version, 1);
  out.number(static_cast<std::uint8_t>(identity.algorithm), 1).part(as_bytes(identity.provider), 1);
  out.part(as_bytes(identity.primary_key_id), 2).number(identity.primary_key_version, 4);
  out.octets(identity.nonce).octets(identity.context_hash);
  return out;
}

/// Everything in front of the body's octets. It delimits itself, so that (header || context) has
/// one reading only and is fit to be the additional data of the body.
result<octet_writer> write_header(const ciphertext_identity& identity, const wrapped_key& wrapped,
                                  std::size_t body_size) {
  CUSTOS_CHECK(check_wrapped(identity.algorithm, wrapped));
  CUSTOS_TRY(auto out, write_identity(identity));
  out.part(wrapped.iv, 1).part(wrapped.ciphertext, 1).part(wrapped.tag, 1).number(body_size, 1);
  return out;
}

bytes with_context(const octet_writer& header, byte_view context) {
  return octet_writer(header.view().size() + context.size())
      .octets(header.view())
      .octets(context)
      .take();
}

} // namespace

void set_owner(ciphertext_identity& identity, const key_owner& owner) {
  identity.primary_key_version =
      owned_version << 24U | static_cast<std::uint32_t>(owner.kind) << 16U | owner.generation;
  identity.nonce = owner.id; // It may repeat, because the fresh key is used only once.
}

std::optional<key_owner> owner_of(const ciphertext_identity& identity) {
  const auto field = identity.primary_key_version;
  if (field >> 24U != owned_version)
    return std::nullopt;
  return key_owner{static_cast<owner_kind>(field >> 16U & 0xFFU), identity.nonce,
                   static_cast<std::uint16_t>(field)};
}

result<bytes> identity_bytes(const ciphertext_identity& identity) {
  CUSTOS_TRY(auto out, write_identity(identity));
  return out.take();
}

result<bytes> seal_key(const ciphertext_identity& identity, const wrapped_key& wrapped,
                       const crypto::secret_bytes& fresh, byte_view context,
                       const crypto::secret_bytes& key) {
  if (key.size() < kek_bytes_min || key.size() > kek_bytes_max)
    return field_error(errc::invalid_argument, "key_bytes", "a key has 16 to 64 bytes");
  if (fresh.size() != fresh_key_bytes)
    return make_error(errc::invalid_argument, "the fresh key must have 32 bytes");
  CUSTOS_TRY(auto out, write_header(identity, wrapped, key.size()));
  CUSTOS_TRY(const auto sealed,
             crypto::aes256_gcm_seal(fresh.reveal_secret(), identity.nonce,
                                     with_context(out, context), key.reveal_secret()));
  return out.octets(sealed.ciphertext).octets(sealed.tag).take();
}

result<kek_ciphertext> parse_ciphertext(byte_view raw) {
  if (raw.size() > kek_ciphertext_bytes_max)
    return field_error(errc::too_large, "ciphertext",
                       "a ciphertext has at most " + std::to_string(kek_ciphertext_bytes_max) +
                           " bytes");
  octet_reader in(raw);
  kek_ciphertext parsed;
  CUSTOS_TRY(parsed.identity, read_identity(in));
  CUSTOS_TRY(parsed.wrapped, read_wrapped(in, parsed.identity.algorithm));
  CUSTOS_TRY(parsed.body, read_part(in, kek_bytes_min, kek_bytes_max, "body"));
  CUSTOS_TRY(const byte_view tag, take_named(in, tag_bytes, "tag"));
  std::ranges::copy(tag, parsed.tag.begin());
  if (in.left() != 0)
    return bad_form(std::to_string(in.left()) + " bytes follow the end of the ciphertext");
  return parsed;
}

result<void> check_context(const kek_ciphertext& parsed, byte_view context) {
  if (!crypto::equal(crypto::sha256(context), parsed.identity.context_hash))
    return field_error(errc::crypto_failure, "context",
                       "the context is not the one this key was made with");
  return {};
}

result<crypto::secret_bytes> open_key(const kek_ciphertext& parsed, byte_view context,
                                      const crypto::secret_bytes& fresh) {
  if (fresh.size() != fresh_key_bytes)
    return does_not_decrypt();
  CUSTOS_CHECK(check_context(parsed, context));
  const auto header = write_header(parsed.identity, parsed.wrapped, parsed.body.size());
  if (!header)
    return does_not_decrypt();
  auto key = crypto::aes256_gcm_open(fresh.reveal_secret(), parsed.identity.nonce,
                                     with_context(*header, context), parsed.body, parsed.tag);
  if (!key)
    return does_not_decrypt();
  return key;
}

std::string primary_key_name(std::string_view primary_key_id) {
  constexpr std::size_t name_bytes = 16;
  if (primary_key_id.empty())
    return {};
  const auto digest = crypto::sha256(as_bytes(primary_key_id));
  return crypto::hex(byte_view(digest).first(name_bytes));
}

error does_not_decrypt() {
  return field_error(errc::crypto_failure, "ciphertext",
                     "the ciphertext does not decrypt under its primary key");
}

owner_id group_id(std::string_view name) {
  const auto digest = crypto::sha256(as_bytes("custos host group " + std::string(name)));
  owner_id id{};
  std::copy_n(digest.begin(), id.size(), id.begin());
  return id;
}

} // namespace custos::keyprovider

#include "adapters/crypto/spki.hpp"

#include "adapters/crypto/internal.hpp"
#include "adapters/octets/octets.hpp"

#include <algorithm>
#include <array>

namespace custos::crypto {

namespace {

constexpr std::size_t pem_line_characters = 64;

// Tags (X.690, 8.1.2 and 8.14).
constexpr std::uint8_t der_boolean = 0x01;
constexpr std::uint8_t der_integer = 0x02;
constexpr std::uint8_t der_bit_string = 0x03;
constexpr std::uint8_t der_octet_string = 0x04;
constexpr std::uint8_t der_object_identifier = 0x06;
constexpr std::uint8_t der_sequence = 0x30;
constexpr std::uint8_t der_version = 0xA0;
constexpr std::uint8_t der_extensions = 0xA3;

// AlgorithmIdentifiers, and the start of a point.
constexpr std::array<std::uint8_t, 15> rsa_encryption{
    0x30, 0x0D, 0x06, 0x09, 0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 0x01, 0x01, 0x01, 0x05, 0x00};
constexpr std::array<std::uint8_t, 21> on_p256{0x30, 0x13, 0x06, 0x07, 0x2A, 0x86, 0x48,
                                               0xCE, 0x3D, 0x02, 0x01, 0x06, 0x08, 0x2A,
                                               0x86, 0x48, 0xCE, 0x3D, 0x03, 0x01, 0x07};
constexpr std::array<std::uint8_t, 18> on_p384{0x30, 0x10, 0x06, 0x07, 0x2A, 0x86,
                                               0x48, 0xCE, 0x3D, 0x02, 0x01, 0x06,
                                               0x05, 0x2B, 0x81, 0x04, 0x00, 0x22};
constexpr std::uint8_t uncompressed = 0x04; // SEC 1, 2.3.3

/// Steps over the elements of DER: definite lengths in their shortest form (X.690, 10.1).
class elements {
public:
  explicit elements(byte_view der) : rest_(der) {}

  [[nodiscard]] bool empty() const { return rest_.empty(); }
  [[nodiscard]] bool next_is(std::uint8_t tag) const { return !rest_.empty() && rest_[0] == tag; }

  /// The content of the next element, if it has this tag; `whole` is it with its header.
  std::optional<byte_view> next(std::uint8_t tag, byte_view* whole = nullptr) {
    if (rest_.size() < 2 || rest_[0] != tag)
      return std::nullopt;
    std::size_t header = 2;
    std::size_t size = rest_[1];
    if (size >= 0x80) {
      const std::size_t octets = size - 0x80;
      if (octets == 0 || octets > 2 || rest_.size() < 2 + octets)
        return std::nullopt;
      size = decode_number(rest_.subspan(2, octets));
      header += octets;
      if (size < (octets == 1 ? 0x80U : 0x100U))
        return std::nullopt;
    }
    if (rest_.size() - header < size)
      return std::nullopt;
    if (whole != nullptr)
      *whole = rest_.first(header + size);
    const auto content = rest_.subspan(header, size);
    rest_ = rest_.subspan(header + size);
    return content;
  }

private:
  byte_view rest_;
};

template <std::size_t N>
bool starts_with(byte_view octets, const std::array<std::uint8_t, N>& start) {
  return octets.size() >= N && std::equal(start.begin(), start.end(), octets.begin());
}

/// Positive, in its shortest form (X.690, 8.3.2).
bool is_positive(byte_view i) {
  if (i.empty())
    return false;
  if (i[0] == 0)
    return i.size() > 1 && i[1] >= 0x80;
  return i[0] < 0x80;
}

/// RSAPublicKey (RFC 8017, A.1.1).
std::optional<rsa_numbers> numbers_of(byte_view key) {
  elements outer(key);
  const auto sequence = outer.next(der_sequence);
  if (!sequence || !outer.empty())
    return std::nullopt;
  elements numbers(*sequence);
  const auto modulus = numbers.next(der_integer);
  const auto exponent = numbers.next(der_integer);
  if (!modulus || !exponent || !is_positive(*modulus) || !is_positive(*exponent) ||
      !numbers.empty())
    return std::nullopt;
  const auto unsigned_of = [](byte_view i) { return to_bytes(i[0] == 0 ? i.subspan(1) : i); };
  return rsa_numbers{unsigned_of(*modulus), unsigned_of(*exponent)};
}

bool is_point(byte_view key, std::size_t field_bytes) {
  return key.size() == 1 + 2 * field_bytes && key[0] == uncompressed;
}

/// The octets of a BIT STRING without unused bits, which is the last of these elements.
std::optional<byte_view> last_bits(elements& parts) {
  const auto bits = parts.next(der_bit_string);
  if (!bits || !parts.empty() || bits->empty() || (*bits)[0] != 0)
    return std::nullopt;
  return bits->subspan(1);
}

struct key_parts {
  byte_view algorithm, key;
};

std::optional<key_parts> parts_of_spki(byte_view der) {
  elements outer(der);
  const auto spki = outer.next(der_sequence);
  if (!spki || !outer.empty())
    return std::nullopt;
  elements parts(*spki);
  byte_view algorithm;
  const auto key = parts.next(der_sequence, &algorithm) ? last_bits(parts) : std::nullopt;
  return key ? std::optional(key_parts{algorithm, *key}) : std::nullopt;
}

/// Of a TBSCertificate (RFC 5280, 4.1).
struct certified_parts {
  byte_view algorithm, validity, spki;
  elements behind_key;
};

std::optional<certified_parts> parts_of_certified(byte_view content) {
  elements parts(content);
  if (parts.next_is(der_version) && !parts.next(der_version))
    return std::nullopt;
  byte_view algorithm;
  if (!parts.next(der_integer) || !parts.next(der_sequence, &algorithm) ||
      !parts.next(der_sequence)) // serial number, signature, issuer
    return std::nullopt;
  const auto validity = parts.next(der_sequence);
  byte_view spki;
  if (!validity || !parts.next(der_sequence) || !parts.next(der_sequence, &spki)) // subject, key
    return std::nullopt;
  return certified_parts{algorithm, *validity, spki, parts};
}

std::optional<certified_parts> parts_of_certificate(byte_view der) {
  elements outer(der);
  const auto certificate = outer.next(der_sequence);
  if (!certificate || !outer.empty())
    return std::nullopt;
  const auto to_be_signed = elements(*certificate).next(der_sequence);
  return to_be_signed ? parts_of_certified(*to_be_signed) : std::nullopt;
}

/// Takes a Time (RFC 5280, 4.1.2.5) off the front; 0 if there is none.
std::int64_t take_time(byte_view& der) {
  const unsigned char* p = der.data();
  const std::unique_ptr<ASN1_TIME, internal::deleter<ASN1_TIME_free>> time(
      d2i_ASN1_TIME(nullptr, &p, static_cast<long>(der.size())));
  der = der.subspan(static_cast<std::size_t>(p - der.data()));
  return internal::seconds_of(time.get());
}

/// The content of an OBJECT IDENTIFIER; empty if the text is none. Until this thread asks for
/// another one: it is nearly always the same, and OpenSSL takes microseconds.
byte_view content_of(std::string_view oid) {
  static thread_local std::string text;
  static thread_local internal::asn1_object_ptr object;
  if (text != oid) {
    text = oid;
    object.reset(OBJ_txt2obj(text.c_str(), 1));
  }
  return object ? byte_view(OBJ_get0_data(object.get()), OBJ_length(object.get())) : byte_view();
}

std::optional<byte_view> extension_in(elements behind_key, std::string_view oid) {
  const auto wanted = content_of(oid);
  const auto tagged = behind_key.next(der_extensions);
  const auto list = tagged ? elements(*tagged).next(der_sequence) : std::nullopt;
  if (wanted.empty() || !list)
    return std::nullopt;
  elements extensions(*list);
  while (const auto one = extensions.next(der_sequence)) {
    elements parts(*one);
    if (const auto id = parts.next(der_object_identifier); id && std::ranges::equal(*id, wanted)) {
      parts.next(der_boolean); // critical, if it is
      return parts.next(der_octet_string);
    }
  }
  return std::nullopt;
}

/// An element of less than 64 KiB, of these parts.
bytes element_of(std::uint8_t tag, std::initializer_list<byte_view> parts) {
  std::size_t size = 0;
  for (const auto part : parts)
    size += part.size();
  bytes out{tag};
  if (size >= 0x80)
    out.push_back(size >= 0x100 ? 0x82 : 0x81);
  if (size >= 0x100)
    out.push_back(static_cast<std::uint8_t>(size >> 8U));
  out.push_back(static_cast<std::uint8_t>(size));
  for (const auto part : parts)
    out.insert(out.end(), part.begin(), part.end());
  return out;
}

} // namespace

bool is_plain_spki(byte_view der) {
  const auto parts = parts_of_spki(der);
  if (!parts)
    return false;
  if (starts_with(parts->algorithm, rsa_encryption))
    return numbers_of(parts->key).has_value();
  if (starts_with(parts->algorithm, on_p256))
    return is_point(parts->key, 32);
  return starts_with(parts->algorithm, on_p384) && is_point(parts->key, 48);
}

std::optional<rsa_numbers> rsa_numbers_in(byte_view spki) {
  const auto parts = parts_of_spki(spki);
  return parts && starts_with(parts->algorithm, rsa_encryption) ? numbers_of(parts->key)
                                                                : std::nullopt;
}

bytes rsa_spki_of(const rsa_numbers& numbers) {
  constexpr std::array<std::uint8_t, 1> zero{};
  const auto integer = [&zero](const bytes& n) {
    return element_of(der_integer, {byte_view(zero).first(n.front() >= 0x80 ? 1 : 0), n});
  };
  const auto key = element_of(der_sequence, {integer(numbers.modulus), integer(numbers.exponent)});
  return element_of(der_sequence, {rsa_encryption, element_of(der_bit_string, {zero, key})});
}

std::optional<byte_view> spki_of(byte_view certificate_der) {
  const auto parts = parts_of_certificate(certificate_der);
  return parts ? std::optional(parts->spki) : std::nullopt;
}

std::optional<validity> validity_of(byte_view certificate_der) {
  auto parts = parts_of_certificate(certificate_der);
  if (!parts)
    return std::nullopt;
  validity out;
  out.not_before = take_time(parts->validity);
  out.not_after = take_time(parts->validity);
  ERR_clear_error();
  return out.not_after != 0 && parts->validity.empty() ? std::optional(out) : std::nullopt;
}

result<own_certificate> read_own_certificate(byte_view der, const key& issuer,
                                             std::string_view extension_oid) {
  const auto malformed = [] {
    return make_error(errc::malformed, "certificate does not parse as DER X.509");
  };
  elements outer(der);
  const auto certificate = outer.next(der_sequence);
  if (!certificate || !outer.empty())
    return malformed();
  elements parts(*certificate);
  byte_view signed_octets;
  byte_view algorithm;
  const auto content = parts.next(der_sequence, &signed_octets);
  const auto signature = parts.next(der_sequence, &algorithm) ? last_bits(parts) : std::nullopt;
  if (!content || !signature)
    return malformed();
  // By the key, as issue_certificate() chooses it: what the certificate says is not believed yet.
  const auto hash = issuer.type() == key_type::p384 ? hash_alg::sha384 : hash_alg::sha256;
  if (!verify_digest(issuer, hash, digest(hash, {signed_octets}), *signature))
    return make_error(errc::crypto_failure, "certificate: the signature is not the issuer's");
  auto inside = parts_of_certified(*content);
  if (!inside || !std::ranges::equal(inside->algorithm, algorithm)) // RFC 5280, 4.1.1.2
    return malformed();
  own_certificate out;
  out.spki = inside->spki;
  out.not_before = take_time(inside->validity);
  out.not_after = take_time(inside->validity);
  out.extension = extension_in(inside->behind_key, extension_oid);
  ERR_clear_error();
  return out;
}

std::optional<byte_view> plain_spki_of(byte_view certificate_der) {
  const auto spki = spki_of(certificate_der);
  return spki && is_plain_spki(*spki) ? spki : std::nullopt;
}

std::string pem_of(std::string_view label, byte_view der) {
  const auto text = base64(der);
  std::string out;
  out.reserve(text.size() + text.size() / pem_line_characters + 2 * (label.size() + 17) + 1);
  out.append("-----BEGIN ").append(label).append("-----\n");
  for (std::size_t at = 0; at < text.size(); at += pem_line_characters)
    out.append(text, at, pem_line_characters).append("\n");
  return out.append("-----END ").append(label).append("-----\n");
}

} // namespace custos::crypto

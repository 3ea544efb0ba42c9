#include "adapters/crypto/spki.hpp"

#include "adapters/crypto/x509.hpp"

#include <gtest/gtest.h>
#include <openssl/core_names.h>
#include <openssl/x509.h>
#include <thread>

namespace custos::crypto {

namespace {

certificate certificate_of(const key& subject) {
  static const auto issuer = generate_p256().value();
  certificate_request request;
  request.common_name = "EK";
  request.not_after = 2'000'000'000;
  return issue_certificate(request, subject, issuer, nullptr).value();
}

bytes encoded_by_openssl(const key& k) {
  bytes out(static_cast<std::size_t>(i2d_PUBKEY(k.handle(), nullptr)));
  auto* at = out.data();
  i2d_PUBKEY(k.handle(), &at);
  return out;
}

} // namespace

TEST(spki, is_written_and_read_as_openssl_does_it) {
  for (const auto& k : {generate_p256().value(), generate_p384().value(),
                        generate_rsa(2048).value(), generate_rsa(2052).value()}) {
    EXPECT_EQ(k.spki_der(), encoded_by_openssl(k));
    const auto read = public_key_from_spki(k.spki_der()).value();
    EXPECT_TRUE(read.same_public(k));
    EXPECT_EQ(read.spki_der(), k.spki_der());
  }
  const auto small = generate_rsa(1024).value();
  EXPECT_EQ(small.spki_der(), encoded_by_openssl(small));
  EXPECT_EQ(public_key_from_spki(small.spki_der()).failure().code, errc::unsupported);
}

TEST(spki, a_key_that_was_read_has_the_numbers_that_openssl_has) {
  const auto ec = generate_p256().value();
  const auto point = ec_point_of(public_key_from_spki(ec.spki_der()).value()).value();
  EXPECT_EQ(point.x, ec_point_of(ec)->x);
  EXPECT_EQ(point.y, ec_point_of(ec)->y);
  const auto rsa = generate_rsa(2048).value();
  const auto numbers = rsa_numbers_of(public_key_from_spki(rsa.spki_der()).value()).value();
  EXPECT_EQ(numbers.modulus, rsa_numbers_of(rsa)->modulus);
  EXPECT_EQ(numbers.exponent, rsa_numbers_of(rsa)->exponent);
}

TEST(spki, a_key_that_was_read_is_set_up_once_for_all_threads) {
  for (const auto& k : {generate_p256().value(), generate_rsa(2052).value()}) {
    const auto read = public_key_from_spki(k.spki_der()).value();
    EXPECT_EQ(read.bits(), k.bits());
    std::array<evp_pkey_st*, 4> handles{};
    std::vector<std::jthread> threads;
    for (auto& handle : handles)
      threads.emplace_back([&handle, read] { handle = read.handle(); });
    threads.clear();
    for (const auto* const handle : handles)
      EXPECT_EQ(handle, read.handle());
    EXPECT_EQ(encoded_by_openssl(read), k.spki_der());
  }
}

TEST(spki, finds_the_dates_of_a_certificate) {
  const auto certificate = certificate_of(generate_p256().value());
  const auto dates = validity_of(certificate.der());
  ASSERT_TRUE(dates);
  EXPECT_EQ(dates->not_before, certificate.not_before());
  EXPECT_EQ(dates->not_after, 2'000'000'000);
  EXPECT_FALSE(validity_of(byte_view(certificate.der()).first(100)));
}

TEST(spki, keeps_the_rarer_forms_of_a_point) {
  for (const auto& [name, value] :
       {std::pair{OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, "compressed"},
        std::pair<const char*, const char*>{OSSL_PKEY_PARAM_EC_POINT_CONVERSION_FORMAT, "hybrid"},
        std::pair<const char*, const char*>{OSSL_PKEY_PARAM_EC_ENCODING, "explicit"}}) {
    const auto k = generate_p256().value();
    ASSERT_EQ(EVP_PKEY_set_utf8_string_param(k.handle(), name, value), 1);
    EXPECT_EQ(k.spki_der(), encoded_by_openssl(k)) << value;
    EXPECT_FALSE(is_plain_spki(k.spki_der())) << value;
  }
}

TEST(spki, reads_our_own_certificate_unless_any_octet_is_changed) {
  const auto issuer = generate_p256().value();
  const auto subject = generate_p256().value();
  certificate_request request;
  request.common_name = "AK";
  request.not_before = 1'700'000'000;
  request.not_after = 2'600'000'000; // after 2049: a GeneralizedTime
  request.extensions = {{"1.2.3", {1}}, {"1.2.3.4", {4, 5, 6}, true}};
  const auto der = issue_certificate(request, subject, issuer, nullptr).value().der();
  const auto read = read_own_certificate(der, issuer, "1.2.3.4").value();
  EXPECT_EQ(to_bytes(read.spki), subject.spki_der());
  EXPECT_EQ(read.not_before, request.not_before);
  EXPECT_EQ(read.not_after, request.not_after);
  EXPECT_EQ(to_bytes(read.extension.value()), (bytes{4, 5, 6}));
  EXPECT_FALSE(read_own_certificate(der, issuer, "1.2.3.5")->extension);
  EXPECT_EQ(read_own_certificate(der, subject, "1.2.3").failure().code, errc::crypto_failure);
  for (std::size_t i = 0; i < der.size(); ++i) {
    auto changed = der;
    changed[i] ^= 1;
    EXPECT_FALSE(read_own_certificate(changed, issuer, "1.2.3")) << i;
    EXPECT_FALSE(read_own_certificate(byte_view(der).first(i), issuer, "1.2.3")) << i;
  }
}

TEST(spki, of_a_point_without_making_a_key) {
  const auto k = *generate_p256();
  const auto point = *ec_point_of(k);
  EXPECT_EQ(*p256_spki_of(point.x, point.y), k.spki_der());
  EXPECT_FALSE(p256_spki_of(point.y, point.x));
  EXPECT_FALSE(p256_spki_of(bytes(32, 0), bytes(32, 0)));
  EXPECT_FALSE(p256_spki_of(bytes(32, 0xFF), point.y)); // not below the field's prime
  EXPECT_FALSE(p256_spki_of(byte_view(point.x).first(31), point.y));
  EXPECT_FALSE(p256_spki_of({}, {}));
}

TEST(spki, finds_the_key_as_openssl_writes_it) {
  for (const auto& k : {generate_p256().value(), generate_p384().value(),
                        generate_rsa(2048).value(), generate_rsa(3072).value()}) {
    const auto cert = certificate_of(k);
    const auto found = plain_spki_of(cert.der());
    ASSERT_TRUE(found.has_value());
    EXPECT_EQ(to_bytes(*found), cert.public_key().spki_der());
    EXPECT_TRUE(is_plain_spki(k.spki_der()));
  }
}

TEST(spki, gives_nothing_for_what_is_cut_or_longer) {
  for (const auto& k : {generate_p256().value(), generate_rsa(2048).value()}) {
    const auto der = certificate_of(k).der();
    const byte_view whole(der);
    for (std::size_t n = 0; n < der.size(); ++n)
      EXPECT_FALSE(plain_spki_of(whole.first(n)).has_value()) << n;
    auto longer = der;
    longer.push_back(0);
    EXPECT_FALSE(plain_spki_of(longer).has_value());
    const auto spki = k.spki_der();
    for (std::size_t n = 0; n < spki.size(); ++n)
      EXPECT_FALSE(is_plain_spki(byte_view(spki).first(n))) << n;
  }
}

TEST(spki, agrees_with_openssl_whatever_is_changed) {
  for (const auto& k : {generate_p256().value(), generate_rsa(2048).value()}) {
    const auto der = certificate_of(k).der();
    for (std::size_t i = 0; i < der.size(); ++i) {
      auto other = der;
      other[i] ^= 0x81U;
      const auto found = plain_spki_of(other);
      const auto parsed = certificate_from_der(other);
      if (!found || !parsed)
        continue;
      if (const auto key = parsed->public_key()) {
        EXPECT_EQ(to_bytes(*found), key.spki_der()) << i;
      }
    }
  }
}

TEST(spki, leaves_other_forms_to_openssl) {
  auto spki = generate_rsa(2048).value().spki_der();
  ASSERT_EQ(spki[14], 0x01); // rsaEncryption, last arc
  spki[14] = 0x07;           // id-RSAES-OAEP, as some EK certificates have it
  EXPECT_FALSE(is_plain_spki(spki));
  auto point = generate_p256().value().spki_der();
  ASSERT_EQ(point[26], 0x04);
  point[26] = 0x02; // compressed, and too long for that
  EXPECT_FALSE(is_plain_spki(point));
  point[26] = 0x04;
  ASSERT_EQ(point[22], 0x07); // P-256, last arc
  point[22] = 0x01;
  EXPECT_FALSE(is_plain_spki(point));
}

TEST(spki, writes_pem_as_openssl_does) {
  for (const auto& k : {generate_p256().value(), generate_p384().value(),
                        generate_rsa(2048).value(), generate_rsa(3072).value()}) {
    EXPECT_EQ(pem_of("PUBLIC KEY", k.spki_der()), k.public_pem());
    const auto cert = certificate_of(k);
    EXPECT_EQ(pem_of("CERTIFICATE", cert.der()), cert.pem());
  }
  // Lines that end with the text, and one octet before and after that.
  EXPECT_EQ(pem_of("X", bytes(48)),
            "-----BEGIN X-----\n" + std::string(64, 'A') + "\n-----END X-----\n");
  EXPECT_EQ(pem_of("X", bytes(49)),
            "-----BEGIN X-----\n" + std::string(64, 'A') + "\nAA==\n-----END X-----\n");
  EXPECT_EQ(pem_of("X", bytes()), "-----BEGIN X-----\n-----END X-----\n");
}

} // namespace custos::crypto

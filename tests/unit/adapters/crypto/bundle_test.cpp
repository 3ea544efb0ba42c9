#include "adapters/crypto/bundle.hpp"

#include "adapters/crypto/spki.hpp"

#include <gmock/gmock.h>

namespace custos::crypto {

namespace {

using ::testing::HasSubstr;

std::string replaced_all(std::string text, std::string_view from, std::string_view to) {
  for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
    text.replace(at, from.size(), to);
  return text;
}

class bundles : public ::testing::Test {
protected:
  static certificate make(const std::string& name) {
    const auto own = generate_p256().value();
    certificate_request r;
    r.common_name = name;
    r.not_after = 4102444800; // 2100
    return issue_certificate(r, own, own, nullptr).value();
  }
  /// Returns the certificates in plain PEM, or the error's message.
  static std::string read(const std::string& text) {
    const auto all = certificates_from_bundle(as_bytes(text));
    return all ? bundle_pem(*all) : all.failure().message;
  }

  const certificate second = make("second");
  const std::string one = make("first").pem();
  const std::string two = second.pem();
  const std::string der = std::string(as_text(second.der()));
};

} // namespace

TEST_F(bundles, yield_every_certificate_however_it_was_pasted) {
  for (const auto& text :
       {one + "    " + replaced_all(two, "\n", "\n    "), one + replaced_all(two, "\n", " "),
        one + replaced_all(two, "CERTIFICATE", "TRUSTED CERTIFICATE"),
        one.substr(0, one.size() - 1) + two, replaced_all(one + two, "\n", "\r"),
        one + replaced_all(two, "\n", "\n\xC2\xA0")}) {
    EXPECT_EQ(read(text), one + two) << text;
    EXPECT_EQ(bundle_pem(certificates_from_pem(as_bytes(text)).value()), one + two) << text;
  }
  EXPECT_EQ(read(one + der), one + two);
  EXPECT_EQ(read(der + one + der), two + one + two);
}

TEST_F(bundles, skip_text_keys_and_certificates_that_are_commented_out) {
  const auto text = "subject=first\n" + second.public_key().public_pem() + one + "# " +
                    replaced_all(two, "\n", "\n# ");
  EXPECT_EQ(read(text), one);
  EXPECT_EQ(certificates_from_pem(as_bytes(text)).value().size(), 1U);
}

TEST_F(bundles, refuse_rather_than_drop_a_certificate) {
  EXPECT_THAT(read("\n" + two.substr(0, 100) + one), HasSubstr("line 2: the block that begins"));
  EXPECT_THAT(read(one + two.substr(1)), HasSubstr("must begin with exactly"));
  EXPECT_THAT(read(one + replaced_all(two, "\n", "\n> ")), HasSubstr("not Base64"));
  EXPECT_THAT(read(one + der.substr(0, 50)), HasSubstr("cut off"));
  // The trust settings reject serverAuth.
  const std::string rejection("\x30\x0c\xa0\x0a\x06\x08\x2b\x06\x01\x05\x05\x07\x03\x01");
  EXPECT_THAT(read(one + pem_of("TRUSTED CERTIFICATE", as_bytes(der + rejection))),
              HasSubstr("marked as rejected"));
  EXPECT_EQ(certificates_from_bundle(as_bytes(one + der), 1).failure().code, errc::too_large);
}

TEST_F(bundles, name_what_they_hold_instead_of_certificates) {
  EXPECT_THAT(read("\n"), HasSubstr("it is empty"));
  EXPECT_THAT(read(second.public_key().public_pem()), HasSubstr("found only a PUBLIC KEY"));
  EXPECT_THAT(certificates_from_pem(as_bytes(der)).failure().message, HasSubstr("found DER"));
}

TEST_F(bundles, stay_readable_as_stored_text_with_a_block_that_openssl_skips) {
  const auto text = one + "  " + two.substr(0, 100);
  EXPECT_EQ(bundle_pem(certificates_from_pem(as_bytes(text)).value()), one);
}

} // namespace custos::crypto

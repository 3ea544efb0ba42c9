#include "adapters/crypto/crypto.hpp"
#include "adapters/debian/control.hpp"
#include "adapters/debian/openpgp.hpp"

#include <gmock/gmock.h>

namespace custos::debian {

TEST(control_test, a_continuation_line_is_no_field) {
  std::string_view text = "\nPackage: a\r\nDescription: x\n SHA256: no\nsize: 5\n \nPackage: b";
  const auto first = take_paragraph(text);
  EXPECT_EQ(field_of(first, "Package"), "a");
  EXPECT_EQ(field_of(first, "Description"), "x\n SHA256: no");
  EXPECT_EQ(field_of(first, "SHA256"), "");
  EXPECT_EQ(field_of(first, "Size"), "5");
  EXPECT_EQ(take_paragraph(text), "Package: b");
  EXPECT_EQ(take_paragraph(text), "");
}

TEST(control_test, a_release_has_its_dates_and_only_the_uncompressed_indexes) {
  const std::string digest(64, 'a');
  const auto read =
      read_release("Suite: s\nDate: Sat, 7 Sep 2024 09:44:20 UTC\nSHA256:\n " + digest +
                   "   12 main/binary-all/Packages\n " + digest + " 3 main/Packages.xz\n");
  EXPECT_EQ(read.value().codename, "s");
  EXPECT_EQ(read->date, 1725702260);
  ASSERT_EQ(read->indexes.size(), 1);
  EXPECT_EQ(read->indexes[0].size, 12);
}

TEST(control_test, a_release_with_an_end_that_cannot_be_read_is_refused) {
  for (const std::string end :
       {"soon", "Sat, 31 Sep 2024 09:44:20 UTC", "Sat, 7 Sep 2024 09:44:20 +0200",
        "Sat, 7 anF 2024 09:44:20 UTC", "Sat, 7 Sep 2024 09:44 UTC"})
    EXPECT_FALSE(
        read_release("Codename: c\nDate: Sat, 7 Sep 2024 09:44:20 GMT\nValid-Until: " + end))
        << end;
}

TEST(openpgp_test, a_signed_message_may_have_only_signatures) {
  const auto message = [](const bytes& packets, const std::string& behind = "") {
    return "-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA256\n\n- -text\n-----BEGIN PGP "
           "SIGNATURE-----\n\n" +
           crypto::base64(packets) + "\n=AAAA\n-----END PGP SIGNATURE-----\n" + behind;
  };
  EXPECT_TRUE(check_clearsigned(message({0xC2, 1, 4, 0x88, 1, 4})));
  EXPECT_FALSE(check_clearsigned(message({0xC2, 1, 4, 0xC8, 1, 2}))) << "compressed data";
  EXPECT_FALSE(check_clearsigned(message({0xC2, 9, 4})));
  EXPECT_FALSE(check_clearsigned(message({0xC2, 1, 4}, "Codename: other")));
}

TEST(openpgp_test, a_keyring_needs_a_public_key_and_may_have_no_secret_one) {
  EXPECT_EQ(read_keyring(bytes{0xC6, 1, 4}).value().fingerprints.at(0).size(), 40);
  EXPECT_FALSE(read_keyring(bytes{0xC6, 1, 4, 0xC5, 1, 4}));
  EXPECT_FALSE(read_keyring(bytes{0xC6, 1, 4, 0xC2, 2, 4, 0x20})) << "it is revoked";
  const std::string armoured =
      "-----BEGIN PGP PUBLIC KEY BLOCK-----\n\nxgEE\n-----END PGP PUBLIC KEY BLOCK-----\n";
  EXPECT_TRUE(read_keyring(as_bytes(armoured)));
  EXPECT_FALSE(read_keyring(as_bytes(armoured + "\xC6\x01\x04")));
  EXPECT_FALSE(read_keyring(as_bytes("<html>")));
}

TEST(openpgp_test, only_good_signatures_of_current_keys_count) {
  const auto signature = [](const std::string& verdict, const std::string& key) {
    return "[GNUPG:] NEWSIG\n[GNUPG:] " + verdict +
           " 12 name\n[GNUPG:] VALIDSIG SUB 2024-01-01 1 0 4 0 1 8 01 " + key + "\n";
  };
  const auto status =
      signature("GOODSIG", "AA") + signature("EXPKEYSIG", "BB") + signature("REVKEYSIG", "CC");
  EXPECT_THAT(good_signers(status + "[GNUPG:] ERRSIG 34\n"), testing::ElementsAre("aa"));
  EXPECT_TRUE(good_signers(status + "[GNUPG:] BADSIG 34 name\n").empty());
}

} // namespace custos::debian

#include "adapters/jose/jwe_reader.hpp"

#include "adapters/jose/jose.hpp"

#include <gtest/gtest.h>

namespace custos::jose {

TEST(jwe_reader_test, follows_new_agreements_and_refuses_what_is_for_another_key) {
  const auto own = *crypto::generate_p256();
  const auto first = recipient::agree(own, "k");
  const auto second = recipient::agree(own, "k");
  const auto foreign = recipient::agree(*crypto::generate_p256(), "k");
  jwe_reader reader(own);
  for (const auto* const sender : {&first, &first, &second, &foreign, &foreign, &first}) {
    const auto jwe = *(*sender)->encrypt(as_bytes("key"));
    EXPECT_FALSE(reader.decrypt(jwe.substr(jwe.find('.'))));
    const auto opened = reader.decrypt(jwe);
    EXPECT_EQ(opened ? as_text(opened->reveal_secret()) : "", sender == &foreign ? "" : "key");
  }
}

} // namespace custos::jose

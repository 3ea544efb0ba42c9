#include "adapters/jose/own_signatures.hpp"

#include "adapters/jose/jose.hpp"

#include <gtest/gtest.h>

namespace custos::jose {
namespace {

TEST(own_signatures, only_the_very_token_of_the_trusted_key_needs_no_verification) {
  auto by = *signer_of(*crypto::generate_p256(), "ES256", "one", "test");
  const auto unrecorded = *sign(by, "earlier");
  by.made = std::make_shared<own_signatures>();
  const auto token = *sign(by, "payload");
  // No signature of `by` verifies with this key.
  const std::vector<trusted_key> keys{{"one", *crypto::generate_p256(), "ES256", by.made}};
  EXPECT_EQ(verify_compact(token, keys, "test")->payload, "payload");
  EXPECT_EQ(verify_compact(token, keys, "other").failure().check, "jws-type");
  EXPECT_EQ(verify_compact(token, {}, "test").failure().check, "jws-kid");
  EXPECT_EQ(verify_compact(unrecorded, keys, "test").failure().check, "jws-signature");
  const auto spliced = unrecorded.substr(0, unrecorded.rfind('.')) + token.substr(token.rfind('.'));
  EXPECT_EQ(verify_compact(spliced, keys, "test").failure().check, "jws-signature");
}

} // namespace
} // namespace custos::jose

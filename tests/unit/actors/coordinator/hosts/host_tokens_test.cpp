#include "actors/coordinator/hosts/host_tokens.hpp"

#include "tests/unit/actors/coordinator/breakable_store.hpp"

#include <gtest/gtest.h>

namespace custos::coordinator::host_tokens_tests {
namespace {

constexpr std::int64_t now = 1'750'000'000;

struct host_tokens_test : ::testing::Test {
  std::unique_ptr<host_tokens> reopened() const { return host_tokens::open(store).value(); }
  static crypto::sha256_digest host(std::uint8_t n) {
    crypto::sha256_digest out{};
    out[0] = n;
    return out;
  }

  std::shared_ptr<breakable_store> store = std::make_shared<breakable_store>();
  std::unique_ptr<host_tokens> tokens = reopened();
};

TEST_F(host_tokens_test, let_so_many_hosts_in_and_each_again) {
  const auto token = tokens->issue("fleet", 3600, 2, now).value();
  const auto secret = token.reveal_secret();
  const auto first = tokens->redeem(secret, host(1), now);
  ASSERT_TRUE(first.ok());
  EXPECT_EQ(first->cluster, "fleet");
  EXPECT_TRUE(first->first);
  EXPECT_FALSE(tokens->redeem(secret, host(1), now)->first) << "its answer was lost";
  EXPECT_TRUE(tokens->redeem(secret, host(2), now).ok());
  EXPECT_EQ(tokens->redeem(secret, host(3), now).failure().code, errc::unauthenticated);
  ASSERT_TRUE(tokens->give_back(secret, host(2)).ok());
  const auto later = reopened();
  EXPECT_FALSE(later->redeem(secret, host(1), now)->first) << "a restart forgets nothing";
  EXPECT_TRUE(later->redeem(secret, host(3), now).ok());
  EXPECT_FALSE(later->redeem(secret, host(2), now).ok());
}

TEST_F(host_tokens_test, store_many_uses_in_one_write) {
  const auto token = tokens->issue("fleet", 3600, 2, now).value();
  const auto secret = token.reveal_secret();
  store->synced = 0;
  ASSERT_TRUE(tokens->redeem(secret, host(1), now).ok());
  ASSERT_TRUE(tokens->redeem(secret, host(2), now).ok());
  tokens->complete(secret, host(1));
  ASSERT_TRUE(tokens->save_uses().ok());
  ASSERT_TRUE(tokens->save_uses().ok());
  EXPECT_EQ(store->synced, 1);
  const auto later = reopened();
  EXPECT_TRUE(later->redeem(secret, host(1), now)->is_completed);
  EXPECT_FALSE(later->redeem(secret, host(2), now)->is_completed);
  EXPECT_FALSE(later->redeem(secret, host(3), now).ok());
}

TEST_F(host_tokens_test, stay_revoked_when_an_earlier_use_is_stored) {
  const auto token = tokens->issue("fleet", 3600, 2, now).value();
  ASSERT_TRUE(tokens->redeem(token.reveal_secret(), host(1), now).ok());
  ASSERT_TRUE(tokens->revoke(token_id(token.reveal_secret())).ok());
  ASSERT_TRUE(tokens->save_uses().ok());
  EXPECT_TRUE(reopened()->list(now).empty());
}

TEST_F(host_tokens_test, end_in_time) {
  const auto token = tokens->issue("fleet", 60, 1, now).value();
  EXPECT_EQ(tokens->redeem(token.reveal_secret(), host(1), now + 60).failure().field, "/secret");
  EXPECT_TRUE(tokens->redeem(token.reveal_secret(), host(1), now + 59).ok());
  EXPECT_FALSE(tokens->redeem(token.reveal_secret(), host(1), now + 60).ok());
  EXPECT_EQ(store->scan("")->size(), 1U);
  ASSERT_TRUE(tokens->issue("fleet", 60, 1, now + 100).ok());
  EXPECT_EQ(store->scan("")->size(), 1U) << "what has ended is not kept";
}

TEST_F(host_tokens_test, have_limits_that_are_named) {
  EXPECT_EQ(tokens->issue("fleet", 59, 1, now).failure().field, "/life_s");
  EXPECT_EQ(tokens->issue("fleet", 60, 0, now).failure().field, "/uses");
  EXPECT_EQ(tokens->issue("fleet", 60, 10001, now).failure().field, "/uses");
  for (std::size_t i = 0; i < host_tokens_max; ++i)
    ASSERT_TRUE(tokens->issue("fleet", 60, 1, now).ok());
  EXPECT_EQ(tokens->issue("fleet", 60, 1, now).failure().code, errc::too_large);
  EXPECT_TRUE(tokens->issue("fleet", 60, 1, now + 60).ok());
}

TEST_F(host_tokens_test, are_kept_without_their_secret) {
  const auto token = tokens->issue("fleet", 60, 1, now).value();
  const auto kept = store->scan("").value();
  ASSERT_EQ(kept.size(), 1U);
  for (const auto& text :
       {crypto::hex(token.reveal_secret()), crypto::base64url(token.reveal_secret())}) {
    EXPECT_EQ(kept[0].key.find(text), std::string::npos);
    EXPECT_EQ(as_text(kept[0].value).find(text), std::string::npos);
  }
}

} // namespace
} // namespace custos::coordinator::host_tokens_tests

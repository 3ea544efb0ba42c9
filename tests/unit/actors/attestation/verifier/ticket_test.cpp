#include "actors/attestation/verifier/ticket.hpp"
#include "messages/protocol/attestation/quote_binding.hpp"

#include <array>
#include <gtest/gtest.h>
#include <set>

namespace custos::attestation::ticket_tests {
namespace {

constexpr std::int64_t now = 1'800'000'000;

class ticket_test : public testing::Test {
protected:
  bytes key = crypto::random_bytes(32);
  challenge given = make_ticket(key, now, 60);

  std::string check_of(std::string_view text, std::int64_t at = now) {
    const auto t = check_ticket(key, text, at);
    if (t)
      return "good";
    EXPECT_EQ(t.failure().code, errc::attestation_failed);
    EXPECT_EQ(t.failure().field, "/ticket");
    return t.failure().check;
  }
};

TEST_F(ticket_test, comes_back) {
  EXPECT_EQ(given.expires, now + 60);
  EXPECT_EQ(given.nonce.size(), nonce_bytes);
  const auto t = check_ticket(key, given.ticket, now);
  ASSERT_TRUE(t);
  EXPECT_EQ(to_bytes(t->nonce), given.nonce);
  EXPECT_EQ(t->expires, given.expires + clock_skew_s_max);
}

TEST_F(ticket_test, no_two_are_alike) {
  std::set<bytes> nonces;
  for (int i = 0; i < 1000; ++i)
    nonces.insert(make_ticket(key, now, 60).nonce);
  EXPECT_EQ(nonces.size(), 1000U);
}

// A nonce that is the same each time lets one quote be good for ever.
TEST_F(ticket_test, cve_2026_6420_every_nonce_is_fresh) { // NOLINT(readability-identifier-naming)
  constexpr std::size_t many = 100'000;
  std::set<bytes> nonces;
  std::set<std::string> tickets;
  std::array<std::size_t, 256> octets{};
  for (std::size_t i = 0; i < many; ++i) {
    auto c = make_ticket(key, now, 60);
    ASSERT_EQ(c.nonce.size(), 32U);
    for (const auto o : byte_view(c.nonce).first(24)) // The time follows.
      ++octets.at(o);
    nonces.insert(std::move(c.nonce));
    tickets.insert(std::move(c.ticket));
  }
  EXPECT_EQ(nonces.size(), many);
  EXPECT_EQ(tickets.size(), many);
  for (const auto n : octets) // 9,375 of each are expected, give or take 97
    EXPECT_NEAR(static_cast<double>(n), 9'375.0, 1'125.0);
}

TEST_F(ticket_test, lasts_until_it_expires) {
  EXPECT_EQ(check_of(given.ticket, now - clock_skew_s_max), "good") << "clocks of nodes differ";
  const auto end = now + 60 + clock_skew_s_max;
  EXPECT_EQ(check_of(given.ticket, end - 1), "good") << "the clock of another node may be ahead";
  EXPECT_EQ(check_of(given.ticket, end), "ticket-expired");
  EXPECT_TRUE(check_ticket(key, given.ticket, end).failure().retryable);
}

TEST_F(ticket_test, of_any_node_with_the_same_key_but_no_other) {
  EXPECT_EQ(check_of(make_ticket(key, now, 60).ticket), "good");
  EXPECT_EQ(check_of(make_ticket(crypto::random_bytes(32), now, 60).ticket), "ticket-invalid");
}

TEST_F(ticket_test, every_bit_counts) {
  const auto raw = *crypto::from_base64url(given.ticket);
  for (std::size_t bit = 0; bit < raw.size() * 8; ++bit) {
    auto flipped = raw;
    flipped[bit / 8] ^= static_cast<std::uint8_t>(1U << bit % 8);
    EXPECT_EQ(check_of(crypto::base64url(flipped)), "ticket-invalid") << bit;
  }
}

TEST_F(ticket_test, every_length_but_its_own_is_refused) {
  for (std::size_t n = 0; n < given.ticket.size(); ++n)
    EXPECT_EQ(check_of(std::string_view(given.ticket).substr(0, n)), "ticket-invalid") << n;
  EXPECT_EQ(check_of(given.ticket + "A"), "ticket-invalid");
  EXPECT_EQ(check_of(given.ticket + "="), "ticket-invalid");
  EXPECT_EQ(check_of(std::string(1'000'000, 'A')), "ticket-invalid");
}

TEST_F(ticket_test, a_longer_life_cannot_be_written_in) {
  auto raw = *crypto::from_base64url(given.ticket);
  raw.at(9) = 0x7F;
  EXPECT_EQ(check_of(crypto::base64url(raw), now), "ticket-invalid");
}

TEST_F(ticket_test, the_key_of_an_epoch_is_taken_in_that_epoch_and_the_next) {
  ASSERT_EQ(now % ticket_epoch_s, 0);
  const auto last = now + ticket_epoch_s - 1;
  const auto late = make_ticket(key, last, 3600).ticket;
  EXPECT_EQ(check_of(late, last), "good");
  EXPECT_EQ(check_of(late, last + 3599), "good") << "of the epoch before";
  EXPECT_EQ(check_of(late, last + 3601), "ticket-expired");
}

TEST_F(ticket_test, an_older_epoch_is_not_taken_however_long_the_ticket_says) {
  const auto long_lived = make_ticket(key, now, 1'000'000).ticket;
  EXPECT_EQ(check_of(long_lived, now + 2 * ticket_epoch_s - 1), "good");
  EXPECT_EQ(check_of(long_lived, now + 2 * ticket_epoch_s), "ticket-expired");
  EXPECT_TRUE(check_ticket(key, long_lived, now + 2 * ticket_epoch_s).failure().retryable);
}

TEST_F(ticket_test, a_later_epoch_is_taken_within_clock_skew_only) {
  EXPECT_EQ(check_of(given.ticket, now - clock_skew_s_max), "good");
  EXPECT_EQ(check_of(given.ticket, now - clock_skew_s_max - 1), "ticket-expired");
}

TEST_F(ticket_test, of_the_first_version_is_refused) {
  bytes raw = *crypto::from_base64url(given.ticket);
  raw.erase(raw.begin() + 1, raw.begin() + 9); // version 1 had no epoch
  raw.at(0) = 1;
  const auto mac = crypto::hmac_sha256(
      key, {as_bytes("custos-ticket-v1"), byte_view(raw).first(raw.size() - 32)});
  std::copy(mac.begin(), mac.end(), raw.end() - 32);
  EXPECT_EQ(check_of(crypto::base64url(raw)), "ticket-invalid");
}

ticket numbered(std::uint8_t n, std::int64_t expires) {
  ticket t;
  t.nonce.fill(n);
  t.expires = expires;
  return t;
}

TEST(used_tickets, each_once) {
  used_tickets used;
  EXPECT_TRUE(used.use(numbered(1, now + 60), now));
  EXPECT_TRUE(used.use(numbered(2, now + 60), now));
  const auto again = used.use(numbered(1, now + 60), now + 59);
  ASSERT_FALSE(again);
  EXPECT_EQ(again.failure().check, "ticket-replayed");
  EXPECT_EQ(again.failure().field, "/ticket");
}

TEST(used_tickets, are_forgotten_only_when_expired) {
  used_tickets used;
  for (std::uint8_t i = 0; i < 10; ++i)
    ASSERT_TRUE(used.use(numbered(i, now + 60 + i), now));
  EXPECT_EQ(used.size(), 10U);
  ASSERT_TRUE(used.use(numbered(100, now + 200), now + 65));
  EXPECT_EQ(used.size(), 5U) << "six have expired";
  for (std::uint8_t i = 6; i < 10; ++i)
    EXPECT_FALSE(used.use(numbered(i, now + 60 + i), now + 65)) << int{i};
}

TEST(used_tickets, a_full_memory_refuses_rather_than_forgets) {
  used_tickets used(3);
  for (std::uint8_t i = 0; i < 3; ++i)
    ASSERT_TRUE(used.use(numbered(i, now + 60), now));
  const auto full = used.use(numbered(3, now + 60), now);
  ASSERT_FALSE(full);
  EXPECT_EQ(full.failure().code, errc::overloaded);
  EXPECT_TRUE(full.failure().retry_after_s);
  EXPECT_EQ(used.use(numbered(0, now + 60), now).failure().check, "ticket-replayed");
  EXPECT_TRUE(used.use(numbered(3, now + 120), now + 60));
}

TEST(routing, a_ticket_always_goes_to_the_same_verifier) {
  std::set<std::size_t> taken;
  const auto key = crypto::random_bytes(32);
  for (int i = 0; i < 200; ++i) {
    const auto ticket = make_ticket(key, now, 60).ticket;
    const auto v = verifier_of(ticket, 4);
    EXPECT_EQ(verifier_of(std::string(ticket), 4), v);
    EXPECT_LT(v, 4U);
    taken.insert(v);
  }
  EXPECT_EQ(taken.size(), 4U);
}

TEST(binding_rules, is_the_hash_that_is_documented) {
  const bytes nonce(32, 1);
  const bytes thumbprint(32, 2);
  bytes all = to_bytes(std::string_view("custos-attest-v1"));
  all.insert(all.end(), nonce.begin(), nonce.end());
  all.insert(all.end(), thumbprint.begin(), thumbprint.end());
  EXPECT_EQ(quote_binding(nonce, thumbprint), crypto::sha256(all));
}

TEST_F(ticket_test, comes_with_the_banks_that_may_decide) {
  config_snapshot config;
  auto& settings = config.settings;
  settings.challenge_life_s = 7;
  const auto strong = make_ticket(key, now, config);
  EXPECT_EQ(strong.expires, now + 7);
  EXPECT_EQ(strong.banks, (std::vector<std::uint16_t>{0x000B, 0x000C, 0x000D}));
  EXPECT_TRUE(check_ticket(key, strong.ticket, now));
  settings.allow_sha1 = true;
  EXPECT_EQ(make_ticket(key, now, config).banks,
            (std::vector<std::uint16_t>{0x0004, 0x000B, 0x000C, 0x000D}));
}

} // namespace
} // namespace custos::attestation::ticket_tests

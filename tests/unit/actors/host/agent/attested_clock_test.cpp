#include "actors/host/agent/attested_clock.hpp"

#include "actors/host/keys/kept_key.hpp"
#include "adapters/crypto/crypto.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>

namespace custos::host {
namespace {

using ::testing::HasSubstr;

class attested_clock_test : public ::testing::Test {
protected:
  static constexpr std::int64_t day = 86400;
  static constexpr std::int64_t granted = 1'800'000'000;
  static constexpr std::int64_t tpm_at_grant = 500 * day;

  static std::string token_with(std::string_view claims) {
    return "e30." + crypto::base64url(as_bytes(claims)) + ".c2ln";
  }
  void attest() {
    clock.set_tpm_clock(tpm_at_grant * 1000);
    clock.set_from_token(token_with(R"({"iat":1800000000})"));
  }
  /// Returns a lease of seven days, after it was stored and read again.
  kept_key lease() {
    attest();
    kept_key kept;
    kept.sealed = {{1}, {2}, {3}, 1};
    renew(kept, lease_key_of(key).value(), clock.read(), 7);
    return read_kept_key(json::parse_object(serialize(json_of(kept))).value()).value();
  }
  result<std::int64_t> check(const kept_key& kept, std::int64_t now,
                             std::optional<std::int64_t> tpm) const {
    clock_reading at(now);
    at.tpm = tpm;
    return check_lease(kept, key, at);
  }

  std::int64_t wall = 5;
  std::int64_t uptime = 100;
  attested_clock clock{[this] { return wall; }, [this] { return uptime; }};
  crypto::secret_bytes key = crypto::random_secret(32);
};

TEST_F(attested_clock_test, follows_the_node_and_ignores_later_steps_of_the_hosts_clock) {
  EXPECT_EQ(clock.now(), wall);
  attest();
  wall = 2 * granted;
  uptime += 60;
  EXPECT_EQ(clock.now(), granted + 60);
}

TEST_F(attested_clock_test, is_not_changed_by_a_token_without_a_time) {
  for (const auto& token :
       {std::string(), std::string("a.b"), std::string("a.!.c"), token_with("{}"),
        token_with(R"({"iat":-1})"), token_with(R"({"iat":9223372036854775807})")}) {
    clock.set_from_token(token);
    EXPECT_EQ(clock.now(), wall) << token;
  }
}

TEST_F(attested_clock_test, reaches_another_process_unless_the_agent_is_of_an_earlier_release) {
  attest();
  boost::json::object answer;
  auto earlier = json::parse_object(serialize(answer)).value();
  EXPECT_EQ(read_clock(earlier, 7).value().now, 7);
  add_clock(answer, clock.read());
  auto current = json::parse_object(serialize(answer)).value();
  const auto read = read_clock(current, 7).value();
  EXPECT_EQ(read.now, granted);
  EXPECT_EQ(read.tpm_epoch, granted - tpm_at_grant);
}

TEST_F(attested_clock_test, a_lease_goes_by_the_tpm_when_the_hosts_clock_is_before_it) {
  const auto kept = lease();
  EXPECT_EQ(check(kept, 0, tpm_at_grant + 7 * day - 1).value(), granted + 7 * day - 1);
  EXPECT_THAT(check(kept, 0, tpm_at_grant + 7 * day).failure().message, HasSubstr("expired"));
  EXPECT_EQ(check(kept, 0, tpm_at_grant - 4000).value(), granted) << "a power cut loses TPM time";
  EXPECT_THAT(check(kept, 0, std::nullopt).failure().message, HasSubstr("which is before"));
}

TEST_F(attested_clock_test, a_lease_expires_while_the_tpm_has_no_power) {
  const auto kept = lease();
  EXPECT_TRUE(check(kept, granted + 7 * day - 1, tpm_at_grant));
  EXPECT_THAT(check(kept, granted + 7 * day, tpm_at_grant).failure().message, HasSubstr("expired"));
}

TEST_F(attested_clock_test, a_lease_gains_nothing_from_a_changed_or_removed_tpm_epoch) {
  auto kept = lease();
  kept.tpm_epoch = kept.tpm_epoch.value_or(0) - day;
  EXPECT_THAT(check(kept, 0, tpm_at_grant).failure().message, HasSubstr("tampered"));
  kept.tpm_epoch.reset(); // as earlier releases write it
  EXPECT_THAT(check(kept, 0, tpm_at_grant).failure().message, HasSubstr("which is before"));
  EXPECT_TRUE(check(kept, granted, tpm_at_grant));
}

TEST_F(attested_clock_test, an_event_has_a_time_that_can_be_read_back) {
  std::vector<key_event> events;
  add_event(events, opened_without_node, -3600);
  add_event(events, opened_without_node, INT64_MAX);
  EXPECT_EQ(timestamp(events.at(1).at), "9999-12-31T23:59:59Z");
  EXPECT_EQ(events.at(0).at, 0);
}

} // namespace
} // namespace custos::host

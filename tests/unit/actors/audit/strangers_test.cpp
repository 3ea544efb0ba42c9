#include "actors/audit/strangers.hpp"

#include <gtest/gtest.h>

namespace custos::audit::strangers_tests {
namespace {

constexpr std::int64_t now = 1'800'000'000;

audit_record refusal(std::string remote = "192.0.2.7:40000", std::string action = "http.GET") {
  return {"anonymous",           std::move(remote), std::move(action),
          "/config/v1/settings", "unauthenticated", "expected a client certificate"};
}

/// How many of so many are written.
unsigned written_of(unsigned count, stranger_tally& tally, const audit_record& r,
                    bool has_room = true) {
  unsigned written = 0;
  for (unsigned i = 0; i < count; ++i)
    written += tally.note(r, now, has_room) ? 1U : 0U;
  return written;
}

TEST(strangers, are_callers_without_a_proved_name) {
  EXPECT_TRUE(is_strangers(refusal()));
  auto named = refusal();
  named.actor = "alice";
  EXPECT_FALSE(is_strangers(named));
  EXPECT_FALSE(is_strangers({"anonymous", "", "key.decrypt", "", "ok", ""}));
  EXPECT_TRUE(is_strangers({"anonymous", "", "any new route", "", "ok", ""}));
  EXPECT_TRUE(is_strangers({"anonymous", "", "cluster.join", "", "forbidden", ""}));
  EXPECT_TRUE(is_strangers({"anonymous", "", "attest.key", "host-7", "ok", ""}));
}

TEST(strangers, are_told_apart_by_network) {
  EXPECT_EQ(network_of("192.0.2.7:40000"), "192.0.2.7");
  EXPECT_EQ(network_of("::ffff:192.0.2.7:40000"), "192.0.2.7");
  EXPECT_EQ(network_of("[::ffff:192.0.2.7]:40000"), "192.0.2.7");
  EXPECT_EQ(network_of("2001:db8:1:2:3:4:5:6:40000"), "2001:db8:1:2::/64");
  EXPECT_EQ(network_of("[2001:db8:1:2::9]:40000"), "2001:db8:1:2::/64");
  EXPECT_EQ(network_of("fe80::1%eth0:40000"), "fe80::/64");
  EXPECT_EQ(network_of("::1:40000"), "::/64");
  EXPECT_EQ(network_of(""), "");
  EXPECT_EQ(network_of("elsewhere"), "elsewhere");
}

TEST(strangers, are_on_record_a_few_times_and_then_counted) {
  stranger_tally tally;
  EXPECT_EQ(written_of(stranger_records_max + 2988, tally, refusal()), stranger_records_max);
  EXPECT_EQ(written_of(1, tally, refusal("192.0.2.8:1")), 1U) << "another address";
  EXPECT_EQ(written_of(1, tally, refusal("192.0.2.7:1", "key.generate")), 1U) << "another action";
  const auto told = tally.tell(now + 60);
  ASSERT_EQ(told.size(), 1U);
  EXPECT_EQ(told[0].actor, "anonymous");
  EXPECT_EQ(told[0].remote, "192.0.2.7");
  EXPECT_EQ(told[0].action, "http.GET");
  EXPECT_EQ(told[0].object, "/config/v1/settings");
  EXPECT_EQ(told[0].outcome, "unauthenticated");
  EXPECT_EQ(told[0].detail, "2988 more in 60 s, the last: expected a client certificate");
}

TEST(strangers, who_go_on_are_only_counted_until_they_pause) {
  stranger_tally tally;
  written_of(stranger_records_max + 1, tally, refusal());
  EXPECT_EQ(tally.tell(now + 60).size(), 1U);
  EXPECT_FALSE(tally.note(refusal(), now + 61, true));
  EXPECT_EQ(tally.tell(now + 120).at(0).detail.find("1 more in 60 s"), 0U);
  EXPECT_TRUE(tally.tell(now + 180).empty());
  EXPECT_TRUE(tally.empty());
  EXPECT_TRUE(tally.note(refusal(), now + 181, true));
}

TEST(strangers, of_many_addresses_share_an_entry) {
  stranger_tally tally;
  for (unsigned i = 0; i < stranger_entries_max; ++i)
    EXPECT_TRUE(tally.note(refusal("192.0.2." + std::to_string(i) + ":1"), now, true));
  unsigned written = 0;
  for (unsigned i = 0; i < 5000; ++i)
    written +=
        tally.note(refusal("2001:db8:0:" + std::to_string(i) + "::1:1"), now, true) ? 1U : 0U;
  EXPECT_EQ(written, stranger_records_max);
  EXPECT_TRUE(tally.note(refusal("192.0.2.1:1"), now, true)) << "known before";
  const auto told = tally.tell(now + 60);
  ASSERT_EQ(told.size(), 1U);
  EXPECT_EQ(told[0].remote, "");
  EXPECT_EQ(told[0].detail.find("4990 more in 60 s"), 0U);
}

TEST(strangers, are_counted_while_there_is_no_room_for_them) {
  stranger_tally tally;
  EXPECT_EQ(written_of(5, tally, refusal(), false), 0U);
  EXPECT_EQ(tally.tell(now + 600).at(0).detail.find("5 more in 600 s"), 0U);
}

TEST(strangers, who_were_counted_elsewhere_are_counted_here) {
  stranger_tally elsewhere;
  stranger_tally tally;
  EXPECT_EQ(written_of(stranger_records_max + 5, elsewhere, refusal()), stranger_records_max);
  EXPECT_EQ(written_of(stranger_records_max + 1, tally, refusal()), stranger_records_max);
  EXPECT_EQ(written_of(1, elsewhere, refusal("192.0.2.8:1")), 1U);
  tally.add(elsewhere);
  const auto told = tally.tell(now + 60);
  ASSERT_EQ(told.size(), 1U) << "the other one was not counted, but shown";
  EXPECT_EQ(told[0].detail, "6 more in 60 s, the last: expected a client certificate");
}

TEST(strangers, have_no_long_texts) {
  stranger_tally tally;
  auto r = refusal();
  r.action = "http." + std::string(7000, 'X');
  r.object = "/" + std::string(7000, 'a');
  r.detail = std::string(stranger_detail_bytes_max - 1, 'b') + "\xc3\xa9 and more";
  const auto written = tally.note(r, now, true);
  ASSERT_TRUE(written);
  EXPECT_EQ(written->action.size(), stranger_object_bytes_max + 3);
  EXPECT_EQ(written->object, "/" + std::string(stranger_object_bytes_max - 1, 'a') + "...");
  EXPECT_EQ(written->detail, std::string(stranger_detail_bytes_max - 1, 'b') + "...")
      << "not within a character";
}

} // namespace
} // namespace custos::audit::strangers_tests

#include "actors/attestation/hosts/host_table.hpp"
#include "messages/causes.hpp"

#include <gtest/gtest.h>
#include <thread>

namespace custos::attestation::host_table_tests {
namespace {

constexpr std::int64_t now = 1'800'000'000;
const bytes ak(34, 1);

tpm::clock_info at(std::uint64_t clock, std::uint32_t resets = 7, std::uint32_t restarts = 3) {
  return {clock, resets, restarts, true};
}

std::string refusal(host_table& t, const tpm::clock_info& c, byte_view key = ak,
                    bool require_safe = false) {
  const auto seen = t.see_clock("h", key, c, {require_safe}, now);
  return seen ? "" : seen.failure().check;
}

host_verdict verdict(bool accepted, std::int64_t when, bool retryable = false,
                     bool authentic = true) {
  host_verdict v;
  v.at = when;
  v.accepted = accepted;
  v.retryable = retryable;
  v.authentic = authentic;
  v.image = accepted ? "web" : "";
  return v;
}

cause cause_of(host_table& t, const tpm::clock_info& c, const earliest_state* back = nullptr) {
  const auto seen = t.see_clock("h", ak, c, {.earliest = back}, now);
  return seen ? cause::none : seen.failure().reason;
}

TEST(host_table, an_approval_accepts_the_refused_state_once_and_no_older_one) {
  host_table t;
  host_table other;
  ASSERT_EQ(cause_of(t, at(900'000)), cause::none);
  ASSERT_EQ(cause_of(other, at(900'000)), cause::none);
  EXPECT_TRUE(t.see_clock("h", ak, at(890'000), {}, now).failure().retryable);
  EXPECT_FALSE(t.refused_state_of("h"));
  EXPECT_EQ(cause_of(t, at(1000)), cause::rolled_back) << "a snapshot with its memory";
  EXPECT_EQ(cause_of(t, at(1000, 5)), cause::rolled_back);
  const auto back = t.refused_state_of("h").value_or(earliest_state());
  for (auto* const node : {&t, &other}) {
    EXPECT_EQ(cause_of(*node, at(2000, 4), &back), cause::rolled_back);
    EXPECT_EQ(cause_of(*node, at(2000, 6), &back), cause::none);
    EXPECT_EQ(cause_of(*node, at(2000, 5), &back), cause::rolled_back) << "a second return";
  }
}

TEST(host_table, an_older_state_is_a_clone_once_the_newer_one_goes_on) {
  host_table t;
  ASSERT_EQ(cause_of(t, at(1000)), cause::none);
  EXPECT_EQ(cause_of(t, at(1000, 5)), cause::rolled_back);
  EXPECT_EQ(cause_of(t, at(2000)), cause::none);
  EXPECT_EQ(cause_of(t, at(2000, 5)), cause::cloned);
}

TEST(host_table, visits_hosts_in_order_and_only_as_many_as_are_wanted) {
  host_table t;
  for (int i = 999; i >= 100; --i)
    t.settle("h" + std::to_string(i), verdict(true, now));
  int next = 500;
  t.visit("h499", [&next](const host_record& record) {
    EXPECT_EQ(record.host, "h" + std::to_string(next));
    return ++next < 800;
  });
  EXPECT_EQ(next, 800);
  EXPECT_EQ(t.list({"h9", 1000}).size(), 100U);
}

TEST(host_table, counts_the_hosts_whose_evidence_is_kept) {
  host_table t;
  ASSERT_EQ(refusal(t, at(1000, 7)), "");
  host_record restored;
  restored.host = "a";
  restored.evidence_sha256 = ak;
  t.restore(restored);
  t.is_new_evidence("b", ak);
  t.is_new_evidence("b", bytes(32, 2));
  EXPECT_TRUE(t.boots_without_room("h", 8, 2));
  EXPECT_FALSE(t.boots_without_room("h", 8, 3));
  EXPECT_FALSE(t.boots_without_room("h", 7, 2)) << "it has not rebooted";
  EXPECT_FALSE(t.boots_without_room("a", 8, 2)) << "its old evidence must be replaced";
  EXPECT_FALSE(t.boots_without_room("unknown", 8, 2));
  t.drop_evidence("a");
  t.forget("b");
  EXPECT_FALSE(t.boots_without_room("h", 8, 1));
}

TEST(host_table, a_clock_goes_on) {
  host_table t;
  EXPECT_EQ(refusal(t, at(1000)), "");
  EXPECT_EQ(refusal(t, at(1001)), "");
  EXPECT_EQ(refusal(t, at(1001)), "clock") << "the same quote time twice";
  EXPECT_EQ(refusal(t, at(900)), "clock");
  EXPECT_EQ(refusal(t, at(1002)), "") << "what was refused moved nothing back";
  const auto behind = t.see_clock("h", ak, at(5), {}, now);
  EXPECT_TRUE(behind.failure().retryable) << "two quotes may overtake each other";
}

TEST(host_table, boots_are_not_seen_backwards) {
  host_table t;
  EXPECT_EQ(refusal(t, at(5000, 7, 3)), "");
  EXPECT_EQ(refusal(t, at(10, 8, 0)), "") << "a reboot: restarts and, unsaved, the clock go back";
  const auto before = t.see_clock("h", ak, at(6000, 7, 4), {}, now);
  ASSERT_FALSE(before);
  EXPECT_EQ(before.failure().check, "clock");
  EXPECT_FALSE(before.failure().retryable);
  EXPECT_EQ(refusal(t, at(20, 8, 1)), "") << "a resume";
  EXPECT_EQ(refusal(t, at(30, 8, 0)), "clock") << "from before that resume";
}

TEST(host_table, an_initramfs_is_left_once_in_each_boot) {
  host_table t;
  auto early = verdict(true, now);
  early.in_initramfs = true;
  ASSERT_EQ(refusal(t, at(1)), "");
  t.settle("h", early, 0);
  EXPECT_FALSE(t.standing("h")->left_initramfs);
  t.settle("h", verdict(true, now), 0);
  t.settle("h", verdict(false, now, false, false), 0);
  EXPECT_TRUE(t.standing("h")->left_initramfs) << "a forged quote does not bring it back";
  ASSERT_EQ(refusal(t, at(2, 7, 4)), "");
  EXPECT_FALSE(t.standing("h")->left_initramfs) << "waking from the disk takes an initramfs";
}

TEST(host_table, counts_are_compared_modulo) {
  host_table t; // they are obfuscated by a constant of the key, and so may pass zero
  EXPECT_EQ(refusal(t, at(1000, 0xFFFFFFFF, 0xFFFFFFFF)), "");
  EXPECT_EQ(refusal(t, at(1001, 0xFFFFFFFF, 0)), "");
  EXPECT_EQ(refusal(t, at(1002, 0, 5)), "");
  EXPECT_EQ(refusal(t, at(1003, 0xFFFFFFFF, 9)), "clock");
}

TEST(host_table, another_key_begins_anew) {
  host_table t;
  EXPECT_EQ(refusal(t, at(1000)), "");
  EXPECT_EQ(refusal(t, at(1, 1, 1), bytes(34, 2)), "");
  EXPECT_EQ(t.standing("h")->ak_name, bytes(34, 2));
}

TEST(host_table, an_unsafe_clock_only_where_allowed) {
  host_table t;
  auto c = at(1000);
  c.safe = false;
  EXPECT_EQ(refusal(t, c, ak, true), "clock");
  EXPECT_EQ(refusal(t, c), "");
}

TEST(host_table, standing_follows_authentic_verdicts) {
  host_table t;
  EXPECT_FALSE(t.standing("h"));
  EXPECT_EQ(refusal(t, at(1000)), "");
  t.settle("h", verdict(true, now));
  EXPECT_EQ(t.standing("h")->failed_since, 0);
  EXPECT_EQ(t.last_attested(), now);
  t.settle("h", verdict(false, now + 1, false, false));
  EXPECT_EQ(t.standing("h")->failed_since, 0) << "somebody else may have sent that";
  EXPECT_FALSE(t.find("h")->last.accepted) << "it is shown all the same";
  t.settle("h", verdict(false, now + 2, true));
  EXPECT_EQ(t.standing("h")->failed_since, 0) << "PCRs moved: not a state of the host";
  t.settle("h", verdict(false, now + 3));
  EXPECT_EQ(t.standing("h")->failed_since, now + 3);
  EXPECT_EQ(t.find("h")->last_attested, now);
  t.settle("h", verdict(true, now + 4));
  EXPECT_EQ(t.standing("h")->failed_since, 0);
  EXPECT_EQ(t.images_last_attested(), (std::map<std::string, std::int64_t>{{"web", now + 4}}));
}

TEST(host_table, a_first_binding_does_not_overwrite_a_later_refusal_of_the_clock) {
  host_table t;
  const auto waiting = t.see_clock("h", ak, at(1000), {}, now);
  auto refused = verdict(false, now + 1);
  refused.check = "clock";
  t.settle("h", refused, 0);
  t.settle("h", verdict(true, now + 2), *waiting);
  EXPECT_EQ(t.find("h")->last.check, "clock");
}

TEST(host_table, a_verdict_does_not_take_back_that_of_a_newer_quote) {
  host_table t;
  const auto older = t.see_clock("h", ak, at(1000), {}, now);
  const auto newer = t.see_clock("h", ak, at(1001), {}, now);
  ASSERT_TRUE(older && newer);
  t.settle("h", verdict(false, now + 1), *newer);
  t.settle("h", verdict(true, now + 2), *older);
  EXPECT_EQ(t.standing("h")->failed_since, now + 1);
  EXPECT_FALSE(t.find("h")->last.accepted);
  EXPECT_EQ(t.find("h")->last_attested, now + 2) << "it was accepted all the same";

  const auto next = t.see_clock("h", ak, at(1002), {}, now);
  ASSERT_TRUE(next);
  t.settle("h", verdict(true, now + 3), *next);
  EXPECT_EQ(t.standing("h")->failed_since, 0);
  t.settle("h", verdict(false, now + 4), *newer);
  EXPECT_EQ(t.standing("h")->failed_since, 0) << "the host has shown a good state since";
  t.settle("h", verdict(false, now + 5), *next);
  EXPECT_EQ(t.standing("h")->failed_since, now + 5) << "what was accepted could not be bound";
}

TEST(host_table, a_quote_that_had_no_verdict_hides_none) {
  host_table t;
  const auto judged = t.see_clock("h", ak, at(1000), {}, now);
  ASSERT_TRUE(judged && t.see_clock("h", ak, at(1001), {}, now)); // part of a long IMA log
  t.settle("h", verdict(false, now), *judged);
  EXPECT_EQ(t.standing("h")->failed_since, now);
}

TEST(host_table, a_host_that_was_forgotten_begins_anew) {
  host_table t;
  const auto before = t.see_clock("h", ak, at(1000), {}, now);
  t.forget("h");
  const auto after = t.see_clock("h", ak, at(1), {}, now);
  ASSERT_TRUE(before && after);
  t.settle("h", verdict(false, now), *before);
  t.settle("h", verdict(true, now), *after);
  EXPECT_TRUE(t.find("h")->last.accepted);
}

TEST(host_table, messages_and_lists_are_bounded) {
  host_table t;
  auto v = verdict(false, now);
  v.message = std::string(100000, 'x');
  v.findings.resize(1000);
  v.watched_images.resize(1000);
  t.settle("h", v);
  const auto kept = t.find("h")->last;
  EXPECT_EQ(kept.message.size(), verdict_message_bytes_max);
  EXPECT_EQ(kept.findings.size(), verdict_lists_max);
  EXPECT_EQ(kept.watched_images.size(), verdict_lists_max);
}

TEST(host_table, does_not_list_a_host_before_its_first_verdict) {
  host_table t;
  ASSERT_EQ(refusal(t, at(1000, 7)), "");
  t.settle("judged", verdict(false, now));
  const auto listed = t.list({"", 10});
  ASSERT_EQ(listed.size(), 1U);
  EXPECT_EQ(listed.front().host, "judged");
}

TEST(host_table, lists_by_pages) {
  host_table t;
  for (int i = 0; i < 25; ++i)
    t.settle("h" + std::to_string(100 + i), verdict(true, now));
  std::vector<std::string> seen;
  list_host_records page;
  page.hosts_max = 10;
  for (;;) {
    const auto some = t.list(page);
    if (some.empty())
      break;
    EXPECT_LE(some.size(), 10U);
    for (const auto& r : some)
      seen.push_back(r.host);
    page.after = some.back().host;
  }
  EXPECT_EQ(seen.size(), 25U);
  EXPECT_TRUE(std::is_sorted(seen.begin(), seen.end()));
}

TEST(host_table, evidence_is_kept_where_it_is_new) {
  host_table t;
  EXPECT_TRUE(t.is_new_evidence("h", bytes(32, 1)));
  EXPECT_FALSE(t.is_new_evidence("h", bytes(32, 1)));
  EXPECT_TRUE(t.is_new_evidence("h", bytes(32, 2)));
  t.drop_evidence("h");
  EXPECT_TRUE(t.is_new_evidence("h", bytes(32, 2)));
}

TEST(host_table, a_reboot_ends_what_ima_was_judged_to_be) {
  host_table t;
  EXPECT_EQ(refusal(t, at(1000)), "");
  ima_state judged;
  judged.entries = 5;
  t.remember_ima("h", judged);
  EXPECT_EQ(refusal(t, at(1001)), "");
  EXPECT_EQ(t.ima_of("h")->entries, 5U);
  EXPECT_EQ(refusal(t, at(1, 8, 0)), "");
  EXPECT_FALSE(t.ima_of("h"));
}

TEST(host_table, restores_and_forgets) {
  host_table t;
  host_record r;
  r.host = "h";
  r.ak_name = ak;
  r.clock = 5000;
  r.reset_count = 7;
  r.restart_count = 3;
  r.last = verdict(true, now);
  r.last_attested = now;
  t.restore(r);
  EXPECT_EQ(t.size(), 1U);
  EXPECT_EQ(t.last_attested(), now);
  EXPECT_EQ(refusal(t, at(4000)), "clock") << "a restart of the node forgets no clock";
  t.forget("h");
  EXPECT_EQ(t.size(), 0U);
  EXPECT_EQ(refusal(t, at(1)), "");
}

TEST(host_table, many_threads_one_quote_each_time) {
  host_table t; // of a hundred quotes with one clock value, one is first
  std::atomic<int> accepted{0};
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i)
    threads.emplace_back([&] {
      for (std::uint64_t c = 1; c <= 1000; ++c)
        if (t.see_clock("h", ak, at(c), {}, now))
          ++accepted;
    });
  for (auto& one : threads)
    one.join();
  EXPECT_LE(accepted.load(), 1000);
  EXPECT_GE(accepted.load(), 1);
  EXPECT_EQ(refusal(t, at(1000)), "clock");
}

} // namespace
} // namespace custos::attestation::host_table_tests

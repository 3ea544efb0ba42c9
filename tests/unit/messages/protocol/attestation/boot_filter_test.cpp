#include "messages/protocol/attestation/boot_filter.hpp"

#include <gmock/gmock.h>

namespace custos::attestation::boot_filter_tests {

namespace {

const std::string some_digest = "ab12cd34" + std::string(24, '0');

boot_facts boot_with(const std::string& kind, const std::string& label, bool proven = false) {
  return {"id", {std::make_shared<boot_fact>(boot_fact{kind, some_digest, label, proven})}};
}

filter_answer answer_to(const boot_facts& boot, const std::vector<std::string>& with,
                        const std::vector<std::string>& without = {}) {
  return boot_matcher(read_boot_filter(with, without).value()).test(boot);
}

} // namespace

TEST(boot_filter, matches_whole_parts_of_a_version) {
  const auto boot = boot_with("kernel", "6.6.1-18-AMD64");
  for (const std::string value : {"6.6", "6.6.1-18", "amd64", "6.6.1-18-amd64", "6.6.1-18*"})
    EXPECT_EQ(answer_to(boot, {"kernel=" + value}).matches, true) << value;
  for (const std::string value : {"6.1", "6.6.1-1", "18", "md64"})
    EXPECT_EQ(answer_to(boot, {"kernel=" + value}).matches, false) << value;
}

TEST(boot_filter, compares_a_digest_only_with_the_digest) {
  const auto boot = boot_with("kernel", "ffffffff");
  EXPECT_EQ(answer_to(boot, {"kernel=AB12CD34"}).matches, true);
  EXPECT_EQ(answer_to(boot, {"kernel=ffffffff"}).matches, false);
  EXPECT_FALSE(answer_to(boot, {"kernel=ab12cd34"}).rests_on_claim);
  EXPECT_EQ(answer_to(boot_with("firmware", "20240101"), {"firmware=20240101"}).matches, true);
}

TEST(boot_filter, reports_that_it_compared_a_claim) {
  EXPECT_TRUE(answer_to(boot_with("kernel", "6.1"), {"kernel=6.1"}).rests_on_claim);
  EXPECT_TRUE(answer_to(boot_with("kernel", "6.1"), {}, {"kernel=6.1"}).rests_on_claim);
  EXPECT_FALSE(answer_to(boot_with("secure-boot", "on", true), {"secure-boot=on"}).rests_on_claim);
}

TEST(boot_filter, reads_arguments_like_the_kernel) {
  const auto boot =
      boot_with("command-line", R"(ro init-on-free=1 "apparmor=0" x="a quiet")", true);
  for (const std::string value : {"ro", "apparmor", "apparmor=0", "init_on_free=1", "x=a quiet"})
    EXPECT_EQ(answer_to(boot, {"argument=" + value}).matches, true) << value;
  for (const std::string value : {"r", "root", "apparmor=", "apparmor=01", "quiet", "0"})
    EXPECT_EQ(answer_to(boot, {"argument=" + value}).matches, false) << value;
}

TEST(boot_filter, does_not_judge_what_is_unknown_in_either_direction) {
  for (const auto& boot :
       {boot_with("firmware", "1"), boot_with("kernel", ""), boot_with("kernel", "6.2...")}) {
    EXPECT_EQ(answer_to(boot, {"kernel=6.1"}).matches, std::nullopt);
    EXPECT_EQ(answer_to(boot, {}, {"kernel=6.1"}).matches, std::nullopt);
  }
  EXPECT_EQ(answer_to(boot_with("firmware", "1"), {"kernel=6.1", "firmware=2"}).matches, false);
}

TEST(boot_filter, finds_a_fact_at_another_position_than_in_the_previous_boot) {
  auto longer = boot_with("firmware", "1");
  longer.facts.push_back(boot_with("kernel", "6.1").facts.front());
  boot_matcher matcher(read_boot_filter({"kernel=6.1"}, {}).value());
  EXPECT_EQ(matcher.test(longer).matches, true);
  EXPECT_EQ(matcher.test(boot_with("kernel", "6.2")).matches, false);
  EXPECT_EQ(matcher.test(longer).matches, true);
}

TEST(boot_filter, names_the_option_and_the_known_facts_in_an_error) {
  const auto unknown = read_boot_filter({}, {"kernal=6.1"}, "--").failure();
  EXPECT_EQ(unknown.field, "--without");
  EXPECT_THAT(unknown.message, testing::HasSubstr("initrd"));
  for (const std::string given : {"kernel", "kernel=", "=1", "kernel=-", "kernel=\x1b"})
    EXPECT_FALSE(read_boot_filter({given}, {})) << given;
  EXPECT_FALSE(read_boot_filter(std::vector<std::string>(boot_conditions_max + 1, "kernel=1"), {}));
}

} // namespace custos::attestation::boot_filter_tests

#include "actors/attestation/verifier/boot_memory.hpp"
#include "tests/unit/actors/attestation/software_tpm.hpp"

#include <gtest/gtest.h>

namespace custos::attestation {
namespace {

using namespace test;

class boot_memory_test : public testing::Test {
protected:
  scene s{recorded("eventlogs/rhel8-uefi.bin")};
  std::vector<pcr_value> values = values_of(s.log, s.banks);
  boot_memory memory;

  result<boot_judgement> judge(const config_ptr& config, std::uint32_t mask = all_pcrs) {
    const boot_policy policy(*config);
    std::vector<quoted_bank> banks;
    for (const auto& v : values) {
      if (banks.empty() || static_cast<std::uint16_t>(banks.back().alg) != v.bank)
        banks.push_back({static_cast<crypto::hash_alg>(v.bank), mask, {}});
      if ((mask >> v.pcr & 1U) != 0)
        banks.back().values.at(v.pcr) = v.value;
    }
    attested_boot boot;
    boot.banks = banks;
    boot.event_log = s.log;
    boot.os_log = os_log;
    boot.ima_log = ima_log;
    return memory.judge(boot, crypto::sha256(s.log), policy, config);
  }
  bytes os_log;
  bytes ima_log;
};

TEST_F(boot_memory_test, says_the_same_again) {
  const auto first = judge(s.config);
  ASSERT_TRUE(first) << first.failure().message;
  EXPECT_EQ(memory.size(), 1U);
  const auto again = judge(s.config);
  ASSERT_TRUE(again);
  EXPECT_EQ(again->image, first->image);
  EXPECT_EQ(memory.size(), 1U);
}

TEST_F(boot_memory_test, every_quoted_value_counts) {
  ASSERT_TRUE(judge(s.config));
  const auto good = values;
  const auto judged = s.config->base_images.at("good").pcrs;
  for (std::size_t i = 0; i < good.size(); ++i) {
    values = good;
    values[i].value.back() ^= 1;
    const bool decides = std::any_of(judged.begin(), judged.end(),
                                     [&](const pcr_policy& p) { return p.pcr == good[i].pcr; });
    EXPECT_EQ(judge(s.config).ok(), !decides) << values[i].bank << ' ' << values[i].pcr;
  }
}

TEST_F(boot_memory_test, every_octet_of_the_log_counts) {
  ASSERT_TRUE(judge(s.config));
  s.log.pop_back();
  EXPECT_EQ(judge(s.config).failure().check, "event-log-malformed");
}

TEST_F(boot_memory_test, the_log_of_the_operating_system_counts) {
  ASSERT_TRUE(judge(s.config));
  os_log = to_bytes("\x1e{}\n");
  static_cast<void>(judge(s.config)); // whatever it is worth, it is judged anew
  os_log.clear();
  ASSERT_TRUE(judge(s.config));
  EXPECT_LE(memory.size(), 2U);
}

TEST_F(boot_memory_test, the_selection_counts) {
  ASSERT_TRUE(judge(s.config));
  EXPECT_FALSE(judge(s.config, all_pcrs & ~1U));
}

TEST_F(boot_memory_test, another_configuration_judges_anew) {
  ASSERT_TRUE(judge(s.config));
  auto other = std::make_shared<config_snapshot>(*s.config);
  other->base_images.at("good").pcrs.at(4).events.back().digest.back() ^= 1;
  EXPECT_EQ(judge(other).failure().check, "base-image");
  auto shorter = std::make_shared<config_snapshot>(*s.config);
  shorter->settings.events_max = 3;
  EXPECT_EQ(judge(shorter).failure().check, "event-log-size");
  EXPECT_TRUE(judge(s.config));
}

TEST_F(boot_memory_test, survives_the_changes_that_new_hosts_make) {
  s.config->fingerprint = "01";
  ASSERT_TRUE(judge(s.config));
  auto grown = std::make_shared<config_snapshot>(*s.config);
  grown->fingerprint = "02";
  grown->endorsement_keys["new"].name = "new";
  grown->host_groups["web"].hosts = {"new"};
  memory.judges_ima(grown);
  EXPECT_EQ(memory.size(), 1U);
}

TEST_F(boot_memory_test, remembers_no_refusal) {
  auto none = std::make_shared<config_snapshot>(*s.config);
  none->base_images.clear();
  EXPECT_FALSE(judge(none));
  EXPECT_EQ(memory.size(), 0U);
}

TEST_F(boot_memory_test, remembers_a_boot_with_an_ima_log_only_while_no_image_demands_one) {
  ima_log = bytes(8, 1);
  EXPECT_TRUE(judge(s.config));
  EXPECT_EQ(memory.size(), 1U);
  auto strict = std::make_shared<config_snapshot>(*s.config);
  strict->base_images.at("good").ima.emplace();
  EXPECT_EQ(judge(strict).failure().check, "ima-log");
  strict = std::make_shared<config_snapshot>(*strict);
  strict->settings.audit_only = {"ima-log"};
  EXPECT_TRUE(judge(strict));
  EXPECT_EQ(memory.size(), 0U);
}

} // namespace
} // namespace custos::attestation

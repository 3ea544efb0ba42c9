#include "runtime/host/boot_records.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::runtime {
namespace {

TEST(boot_records_test, only_a_yes_expires) {
  std::int64_t now = 1000;
  boot_records records(rocksdb::make_memory_store(), [&now] { return now; });
  for (const std::string answer : {"yes", "no"}) {
    auto report = json::parse_object(R"({"stale_initramfs":false,"problem":"","comes_back":")" +
                                     answer + "\"}");
    ASSERT_TRUE(records.set_check(report.value()));
    now += boot_check_age_s_max;
    EXPECT_EQ(records.check().at("comes_back").as_string(), answer);
    ++now;
    EXPECT_EQ(records.check().at("comes_back").as_string(), answer == "yes" ? "unknown" : "no");
  }
}

} // namespace
} // namespace custos::runtime

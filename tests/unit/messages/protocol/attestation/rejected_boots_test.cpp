#include "messages/protocol/attestation/rejected_boots.hpp"

#include <gtest/gtest.h>

namespace custos::attestation::rejected_boots_tests {

namespace {

boot_facts boot_with(const std::string& kernel, const std::string& menu) {
  return {kernel + menu,
          {std::make_shared<const boot_fact>(boot_fact{"boot-menu", menu}),
           std::make_shared<const boot_fact>(boot_fact{"kernel", kernel})}};
}

} // namespace

TEST(rejected_boots, cover_another_menu_but_not_another_kernel) {
  const auto all = with_rejection({}, {rejection_id_of(boot_with("aa", "01"))});
  EXPECT_NE(rejection_of(all, boot_with("aa", "02")), nullptr);
  EXPECT_EQ(rejection_of(all, boot_with("bb", "01")), nullptr);
}

TEST(rejected_boots, cover_the_same_measurements_under_other_names) {
  auto renamed = boot_with("bb", "02");
  renamed.id = boot_with("aa", "01").id;
  const auto all = with_rejection({}, {rejection_id_of(boot_with("aa", "01"))});
  EXPECT_NE(rejection_of(all, renamed), nullptr);
}

TEST(rejected_boots, the_oldest_leaves_when_there_is_no_room) {
  host_boots all;
  for (std::size_t i = 0; i <= rejected_boots_max; ++i)
    all = with_rejection(std::move(all), {std::to_string(i)});
  EXPECT_EQ(all.rejected.size(), rejected_boots_max);
  EXPECT_EQ(rejection_of(all, "0"), nullptr);
  EXPECT_NE(rejection_of(all, "1"), nullptr);
}

} // namespace custos::attestation::rejected_boots_tests

#include "actors/gateway/routes/boot_summaries.hpp"

#include <gtest/gtest.h>

namespace custos::gateway::boot_summaries_tests {

namespace {

const std::string golden_root = "root=UUID=0b5f6c1e-7d52-4c0a-9a3e-5f1d2c8b7e40";
const std::string other_root = "root=UUID=11111111-2222-3333-4444-555555555555";

base_image image_with_hints(const std::vector<std::string>& hints) {
  base_image out;
  auto& policy = out.pcrs.emplace_back();
  for (const auto& hint : hints)
    policy.events.push_back({0, {}, hint});
  return out;
}

host_record accepted_with(const fact_ptr& kernel) {
  host_record out;
  out.last.accepted = true;
  out.last.boot = std::make_shared<boot_facts>(boot_facts{"id", {kernel}});
  return out;
}

fact_ptr kernel_called(const std::string& label) {
  return std::make_shared<boot_fact>(boot_fact{"kernel", "00", label, false, {{4, "00"}}});
}

} // namespace

TEST(image_arguments, differ_by_added_and_removed_arguments_but_not_by_uuids) {
  image_arguments image(
      image_with_hints({"/vmlinuz", "kernel_cmdline: /vmlinuz " + golden_root + " ro quiet"}));
  EXPECT_EQ(image.difference(other_root + " ro quiet"), nullptr);
  const auto changed = image.difference(other_root + " ro apparmor=0");
  ASSERT_NE(changed, nullptr);
  EXPECT_EQ(changed->after, "apparmor=0");
  EXPECT_EQ(changed->before, "quiet");
  EXPECT_EQ(image.difference(golden_root + " ro apparmor=0"), changed);
}

TEST(image_arguments, cannot_be_hidden_in_the_place_of_a_uuid) {
  image_arguments image(image_with_hints({"kernel_cmdline: /vmlinuz " + golden_root}));
  EXPECT_EQ(image.difference(golden_root), nullptr);
  std::string hiding = "root=UUID=0 apparmor=0";
  hiding.resize(golden_root.size(), ' ');
  EXPECT_NE(image.difference(hiding), nullptr);
}

TEST(image_arguments, count_as_added_after_the_end_of_a_cut_description) {
  image_arguments image(image_with_hints({"kernel_cmdline: /vmlinuz ro qui..."}));
  EXPECT_EQ(image.difference("ro apparmor=0")->after, "apparmor=0");
}

TEST(boot_summaries, are_shared_and_have_no_items) {
  boot_summaries all(std::make_shared<config_snapshot>(), {{"kernel", "6.1"}});
  const auto kernel = kernel_called("6.1");
  const auto summary = all.of(accepted_with(kernel));
  EXPECT_EQ(all.of(accepted_with(kernel)), summary);
  EXPECT_EQ(summary->matches, true);
  EXPECT_TRUE(summary->facts.at(0)->items.empty());
  EXPECT_EQ(all.of(accepted_with(kernel_called("6.2")))->matches, false);
  EXPECT_EQ(all.of(host_record()), nullptr);
}

TEST(boot_summaries, show_a_refused_boot_but_not_evidence_that_anyone_could_have_sent) {
  boot_summaries all(std::make_shared<config_snapshot>());
  host_record record;
  record.earlier_acceptance =
      std::make_shared<host_verdict>(accepted_with(kernel_called("old")).last);
  EXPECT_EQ(all.of(record)->facts.at(0)->label, "old");
  record.failed_since = 5;
  EXPECT_EQ(all.of(record), nullptr);
  record.last.boot = accepted_with(kernel_called("new")).last.boot;
  EXPECT_EQ(all.of(record)->facts.at(0)->label, "new");
}

} // namespace custos::gateway::boot_summaries_tests

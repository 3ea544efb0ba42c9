#include "cluster/config/common_version.hpp"
#include "messages/boot_rule.hpp"

#include <gtest/gtest.h>

// The stored form of boot rules, which belongs to cluster version 6.
namespace custos::cluster::config_boot_rule_tests {
namespace {

const std::string digest = '"' + std::string(64, 'a') + '"';
const std::string rule = R"({"commands":["tool"],"entries":[{"arguments":"ro","initrds":[)" +
                         digest + R"(],"kernel":)" + digest + R"(,"name":"/k","program":)" +
                         digest + R"(}],"files":[)" + digest + R"(],"loaders":[{"digests":[)" +
                         digest + "]}]}";

std::string image_with(const std::string& member, const std::string& last_pcr = "9") {
  std::string pcrs;
  for (const auto& pcr : {std::string("4"), std::string("8"), last_pcr})
    pcrs += (pcrs.empty() ? "" : ",") + (R"({"events":[],"form":"ordered","pcr":)" + pcr + "}");
  return R"({"bank":"sha256","pcrs":[)" + pcrs + "]," + member + R"(,"version":"1"})";
}

void expect_version_6(object_kind kind, const std::string& document) {
  const auto object = read_object(kind, "web", document);
  ASSERT_TRUE(object) << object.failure().field << ": " << object.failure().message;
  EXPECT_EQ(write_object(*object), document);
  EXPECT_FALSE(check_common_version(*object, 5));
  EXPECT_TRUE(check_common_version(*object, 6));
}

std::string refused_field(const std::string& document) {
  const auto object = read_object(object_kind::base_image, "web", document);
  return object ? "accepted" : object.failure().field;
}

TEST(config_boot_rule, new_members_are_written_back_as_they_were_read) {
  expect_version_6(object_kind::base_image, image_with(R"("rule":)" + rule));
  expect_version_6(object_kind::base_image, image_with(R"("retire_after_days":30)"));
  expect_version_6(object_kind::base_image,
                   image_with(R"("secure_boot_updates":{"revocations":true})"));
  expect_version_6(object_kind::host_boots,
                   R"({"boots":[{"id":"0123456789abcdef","image":"web","pcrs":[],"rule":)" + rule +
                       R"(,"since":1}],"ek_spki_sha256":)" + digest + R"(,"revision":1})");
}

TEST(config_boot_rule, what_earlier_nodes_refuse_is_never_taken_for_an_old_document) {
  for (const std::string name : {"rule", "secure_boot_updates", "retire_after_days"})
    EXPECT_EQ(refused_field(image_with('"' + name + "\":null")), "/" + name);
  EXPECT_EQ(refused_field(image_with(R"("retire_after_days":0)")), "/retire_after_days");
}

TEST(config_boot_rule, a_rule_needs_its_pcrs_and_its_bank) {
  EXPECT_EQ(refused_field(image_with(R"("rule":)" + rule, "7")), "/rule");
  auto shorter = rule;
  shorter.erase(shorter.find("aaaa"), 24);
  EXPECT_EQ(refused_field(image_with(R"("rule":)" + shorter)), "/rule/entries/0/initrds");
  EXPECT_EQ(refused_field(image_with(R"("rule":{"loaders":[],"entries":[]})")), "/rule/loaders");
}

} // namespace
} // namespace custos::cluster::config_boot_rule_tests

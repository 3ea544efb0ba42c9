#include "actors/coordinator/images/image_firmware.hpp"

#include "actors/coordinator/images/image_versions.hpp"
#include "messages/protocol/attestation/image_parts.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::coordinator::image_firmware_tests {
namespace {

namespace bj = boost::json;

firmware_entry entry_with(std::uint8_t code, const accepted_pcr& setting) {
  return {"f" + std::to_string(code), "", {{0, bytes(32, code)}}, {setting}};
}

base_image golden_version(const std::string& version, std::uint8_t setting) {
  base_image out;
  out.version = version;
  out.pcrs = {{0, pcr_form::exact, {bytes(32, 1)}, {}}};
  out.own_firmware = {entry_with(1, {1, bytes(32, setting)})};
  return out;
}

base_image next_version(const base_image& newest, bool lists_parts) {
  const auto filed =
      file_version({{"web", cluster::encode_object(newest)}},
                   {"web", cluster::encode_object(golden_version("9", 9))}, true, lists_parts);
  EXPECT_TRUE(filed);
  return filed ? cluster::decode_object<base_image>(filed->image.document) : base_image();
}

TEST(image_firmware, golden_settings_are_inherited_for_as_long_as_their_version_lasts) {
  const auto next = next_version(golden_version("1", 1), true);
  EXPECT_TRUE(next.firmware.empty());
  ASSERT_EQ(next.parts.size(), 1U);
  EXPECT_TRUE(next.parts.front().inherited);
  EXPECT_EQ(next.parts.front().digest, bytes(32, 1));
}

TEST(image_firmware, older_nodes_get_the_settings_inside_the_firmware) {
  const auto next = next_version(golden_version("1", 1), false);
  EXPECT_TRUE(next.parts.empty());
  ASSERT_EQ(next.firmware.size(), 1U);
  EXPECT_EQ(next.firmware.front().settings.size(), 1U);
}

TEST(image_firmware, a_new_version_gets_approvals_and_withdrawals_but_nothing_that_has_lapsed) {
  auto newest = golden_version("2", 2);
  newest.parts = attestation::golden_parts(golden_version("1", 1));
  newest.parts.push_back(attestation::part_of_value({5, bytes(32, 5)}, "approved"));
  newest.withdrawn_parts = attestation::golden_parts(newest);
  const auto next = next_version(newest, true);
  ASSERT_EQ(next.parts.size(), 1U);
  EXPECT_EQ(next.parts.front().label, "approved");
  EXPECT_EQ(next.withdrawn_parts.size(), 1U);
}

TEST(image_firmware, a_state_inside_an_entry_outlasts_the_withdrawal_of_its_firmware) {
  auto stored = golden_version("1", 1);
  stored.firmware = {entry_with(2, {7, bytes(32, 7)})};
  cluster::editable<base_image> image(cluster::encode_object(stored));
  const auto entry = image.stored().at("firmware").at(0).as_object();
  keep_settings_of(image, entry);
  withdraw_firmware(image, entry);
  const auto after = cluster::decode_object<base_image>(image.document());
  EXPECT_TRUE(after.firmware.empty());
  ASSERT_EQ(after.parts.size(), 1U);
  EXPECT_EQ(after.parts.front().id, attestation::parts_of_entry(stored.firmware[0]).at(0).id);
}

TEST(image_firmware, approving_a_golden_part_again_only_ends_its_withdrawal) {
  const auto stored = golden_version("1", 1);
  const auto part = attestation::json_of(attestation::golden_parts(stored).at(0));
  cluster::editable<base_image> image(cluster::encode_object(stored));
  withdraw_part(image, part);
  EXPECT_TRUE(image.document().contains("withdrawn_parts"));
  approve_parts(image, bj::array(1, part));
  EXPECT_EQ(image.document(), image.stored());
}

} // namespace
} // namespace custos::coordinator::image_firmware_tests

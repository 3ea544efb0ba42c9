#include "cluster/config/common_version.hpp"
#include "cluster/config/config_state.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/image_parts.hpp"

#include <gtest/gtest.h>

namespace custos::cluster::inherited_parts_tests {
namespace {

base_image version_with(const std::string& family, std::uint8_t setting) {
  base_image out;
  out.version = "1";
  out.version_of = family;
  out.pcrs = {{1, pcr_form::exact, {bytes(32, setting)}, {}}};
  return out;
}

base_image heir_of(const base_image& golden) {
  auto out = version_with("web", 2);
  out.parts = attestation::golden_parts(golden);
  return out;
}

TEST(inherited_parts, count_while_a_version_of_the_same_image_has_them) {
  const auto first = version_with("web", 1);
  config_snapshot config;
  const auto put = [&config](const std::string& name, const base_image& image) {
    show(config, object_kind::base_image, name, make_object(name, image));
  };
  const auto has_lapsed = [&config] {
    return config.base_images.find("web-2")->second.parts.front().has_lapsed;
  };
  put("web-2", heir_of(first));
  put("db-1", version_with("db", 1));
  EXPECT_TRUE(has_lapsed());
  put("web-1", first);
  EXPECT_FALSE(has_lapsed());
  put("web-0", first);
  show(config, object_kind::base_image, "web-1", nullptr);
  EXPECT_FALSE(has_lapsed());
  put("web-0", version_with("db", 1));
  EXPECT_TRUE(has_lapsed());
}

TEST(inherited_parts, are_stored_only_with_their_own_id_and_once_all_nodes_read_them) {
  auto image = heir_of(version_with("web", 1));
  const auto document = write_object(image);
  const auto read = read_object(object_kind::base_image, "web-2", document);
  ASSERT_TRUE(read) << read.failure().message;
  EXPECT_EQ(write_object(*read), document);
  EXPECT_FALSE(check_common_version(*read, cluster_version_boot_facts - 1));
  EXPECT_TRUE(check_common_version(*read, cluster_version_boot_facts));
  image.parts.front().digest.back() ^= 1U;
  EXPECT_FALSE(read_object(object_kind::base_image, "web-2", write_object(image)));
}

} // namespace
} // namespace custos::cluster::inherited_parts_tests

#include "actors/coordinator/images/image_versions.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::coordinator::image_versions_tests {

namespace {

namespace bj = boost::json;

stored_image stored(const std::string& object, const std::string& version,
                    const std::string& version_of = "") {
  stored_image out{object, {{"version", version}, {"pcrs", bj::array{version}}}};
  if (!version_of.empty())
    out.document["version_of"] = version_of;
  return out;
}

/// "web" in three versions, and another image.
std::vector<stored_image> three_and_one() {
  return {stored("db", "1"), stored("web", "12.9"), stored("web-12.10", "12.10", "web"),
          stored("web-12.8", "12.8", "web")};
}

std::string objects_of(const std::vector<image_version>& versions) {
  std::string out;
  for (const auto& one : versions)
    out += one.object + " ";
  return out;
}

std::string called(const std::string& text) {
  std::vector<image_version> present;
  for (const auto& one : three_and_one())
    present.push_back(version_in(one.object, one.document));
  return objects_of(versions_called(present, text));
}

} // namespace

TEST(image_versions, are_called_by_the_name_that_they_share_newest_first) {
  EXPECT_EQ(called("web"), "web-12.10 web web-12.8 ");
  EXPECT_EQ(called("db"), "db ");
  EXPECT_EQ(called("we"), "");
}

TEST(image_versions, are_called_one_by_one) {
  EXPECT_EQ(called("web-12.8"), "web-12.8 ");
  EXPECT_EQ(called("web-12.9"), "web ") << "whatever its object is called";
  EXPECT_EQ(called("db-1"), "db ");
}

TEST(image_versions, take_the_images_own_name_if_it_is_free) {
  const auto filed = file_version({stored("db", "1")}, stored("web", "1")).value();
  EXPECT_EQ(filed.image.object, "web");
  EXPECT_FALSE(filed.image.document.contains("version_of"));
  EXPECT_FALSE(filed.is_there);
  EXPECT_TRUE(filed.others.empty());
}

TEST(image_versions, do_not_take_the_name_of_a_deleted_first_version) {
  const auto second = file_version({stored("web", "1")}, stored("web", "2")).value().image;
  EXPECT_EQ(file_version({second}, stored("web", "3")).value().image.object, "web-3");
}

TEST(image_versions, stand_side_by_side) {
  const auto filed = file_version(three_and_one(), stored("web", "13 beta/2")).value();
  EXPECT_EQ(filed.image.object, "web-13_beta_2");
  EXPECT_EQ(filed.image.document.at("version_of"), "web");
  EXPECT_EQ(filed.image.document.at("version"), "13 beta/2");
  EXPECT_EQ(objects_of(filed.others), "web-12.10 web web-12.8 ");
}

TEST(image_versions, change_nothing_when_they_are_there) {
  for (auto again : {stored("web", "12.9"), stored("web", "12.10"), stored("web-12.8", "12.8")}) {
    again.document["audit_only"] = true; // a switch, no content
    const auto filed = file_version(three_and_one(), again);
    ASSERT_TRUE(filed.ok()) << again.object;
    EXPECT_TRUE(filed->is_there) << again.object;
    EXPECT_EQ(filed->which.name, "web");
  }
}

TEST(image_versions, are_refused_with_other_content) {
  auto other = stored("web", "12.9");
  other.document["pcrs"] = bj::array{"other"};
  const auto refused = file_version(three_and_one(), other);
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.failure().code, errc::already_exists);
  EXPECT_EQ(refused.failure().field, "version");
  EXPECT_NE(refused.failure().message.find("--image-version"), std::string::npos);
}

TEST(image_versions, are_refused_where_other_images_stand_in_the_way) {
  auto present = three_and_one();
  present.push_back(stored("web-13", "7"));
  EXPECT_EQ(file_version(present, stored("web", "13")).failure().field, "version");
  EXPECT_EQ(file_version(present, stored("web-12.8", "14")).failure().field, "name")
      << "that is a version already";
  EXPECT_EQ(file_version(present, stored("web", std::string(125, '1'))).failure().code,
            errc::invalid_argument);
}

TEST(image_versions, take_over_the_update_rule_of_the_newest) {
  auto present = three_and_one();
  present[2].document["updates"] = "of 12.10";
  present[3].document["updates"] = "of 12.8";
  EXPECT_EQ(file_version(present, stored("web", "13"))->image.document.at("updates"), "of 12.10");
  auto with_own = stored("web", "13");
  with_own.document["updates"] = "its own";
  EXPECT_EQ(file_version(present, with_own)->image.document.at("updates"), "its own");
  EXPECT_FALSE(file_version(present, stored("db", "2"))->image.document.contains("updates"));
  EXPECT_TRUE(file_version(present, stored("web", "12.10"))->is_there)
      << "the rule that it has got is no other content";
}

} // namespace custos::coordinator::image_versions_tests

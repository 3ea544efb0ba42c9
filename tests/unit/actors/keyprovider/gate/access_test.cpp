#include "actors/keyprovider/gate/access.hpp"

#include <functional>
#include <gtest/gtest.h>

namespace custos::keyprovider {

namespace {

token_facts facts_of(const std::string& host) {
  token_facts out;
  out.host = host;
  out.image = "debian";
  out.image_version = "12.7";
  out.secure_boot = true;
  return out;
}

bool passes(const std::function<void(access_rule&)>& change,
            const token_facts& facts = facts_of("web-1")) {
  access_rule rule;
  change(rule);
  return lets_pass(rule, {}, facts);
}

/// The same where there are groups: "web" has web-1 and all proxies, "empty" nobody.
bool passes_with_groups(const std::vector<std::string>& groups, const std::string& host,
                        const std::vector<std::string>& hosts = {}) {
  config_snapshot there;
  there.host_groups["web"] = {"web", "", {"web-1", "web-2"}, {"proxy-*"}};
  there.host_groups["empty"] = {"empty", "", {}, {}};
  access_rule rule;
  rule.hosts = hosts;
  rule.host_groups = groups;
  return lets_pass(rule, there, facts_of(host));
}

/// Of a host that was attested with this object, where "web" is there in three versions.
bool passes_with_image(const std::vector<std::string>& images, const std::string& object) {
  config_snapshot there;
  there.base_images["web"] = {};
  there.base_images["web-12.9"].version_of = "web";
  there.base_images["web-13.0"].version_of = "web";
  there.base_images["web-old"] = {};
  access_rule rule;
  rule.images = images;
  auto facts = facts_of("web-1");
  facts.image = object;
  return lets_pass(rule, there, facts);
}

} // namespace

TEST(access_rule, takes_every_version_of_an_image_by_its_name) {
  for (const auto* object : {"web", "web-12.9", "web-13.0"})
    EXPECT_TRUE(passes_with_image({"db", "web"}, object)) << object;
  EXPECT_FALSE(passes_with_image({"web"}, "web-old")) << "that only looks like a version";
  EXPECT_FALSE(passes_with_image({"web"}, "web-14")) << "that is not there any more";
}

TEST(access_rule, takes_one_version_by_its_object) {
  EXPECT_TRUE(passes_with_image({"web-12.9"}, "web-12.9"));
  EXPECT_FALSE(passes_with_image({"web-12.9"}, "web-13.0"));
  EXPECT_FALSE(passes_with_image({"web-12.9"}, "web"));
}

TEST(access_rule, lets_everybody_pass_that_no_part_excludes) {
  EXPECT_TRUE(passes([](auto&) {}));
  EXPECT_TRUE(passes([](auto& r) { r.images = {"other", "debian"}; }));
  EXPECT_FALSE(passes([](auto& r) { r.images = {"other"}; }));
  EXPECT_TRUE(passes([](auto& r) { r.hosts = {"web-1"}; }));
  EXPECT_FALSE(passes([](auto& r) { r.hosts = {"web-2"}; }));
  EXPECT_FALSE(passes([](auto& r) {
    r.hosts = {"web-1"};
    r.images = {"other"};
  }));
}

TEST(access_rule, takes_a_host_by_id_or_by_pattern) {
  EXPECT_TRUE(passes([](auto& r) { r.host_patterns = {"db-*", "web-*"}; }));
  EXPECT_FALSE(passes([](auto& r) { r.host_patterns = {"db-*"}; }));
  EXPECT_TRUE(passes([](auto& r) {
    r.hosts = {"web-1"};
    r.host_patterns = {"db-*"};
  }));
  EXPECT_TRUE(passes([](auto& r) {
    r.hosts = {"mail"};
    r.host_patterns = {"web-*"};
  }));
}

TEST(access_rule, takes_a_host_by_group) {
  EXPECT_TRUE(passes_with_groups({"web"}, "web-1"));
  EXPECT_TRUE(passes_with_groups({"empty", "web"}, "web-2"));
  EXPECT_TRUE(passes_with_groups({"web"}, "proxy-7"));
  EXPECT_FALSE(passes_with_groups({"web"}, "web-3"));
  EXPECT_FALSE(passes_with_groups({"empty"}, "web-1"));
  EXPECT_TRUE(passes_with_groups({"empty"}, "db-1", {"db-1"})) << "by id is as good";
  EXPECT_FALSE(passes_with_groups({"web"}, "db-2", {"db-1"}));
}

TEST(access_rule, a_group_that_is_not_there_lets_nobody_pass) {
  EXPECT_FALSE(passes_with_groups({"gone"}, "web-1"));
  EXPECT_TRUE(passes_with_groups({"gone", "web"}, "web-1"));
}

TEST(access_rule, holds_the_token_to_its_claims) {
  const auto claim = [](const std::string& name, std::vector<std::string> values) {
    return [name, values](access_rule& r) { r.claims[name] = values; };
  };
  EXPECT_TRUE(passes(claim("image_version", {"12.8", "12.7"})));
  EXPECT_FALSE(passes(claim("image_version", {"12.8"})));
  EXPECT_TRUE(passes(claim("secure_boot", {"true"})));
  EXPECT_FALSE(passes(claim("secure_boot", {"false"})));
  EXPECT_FALSE(passes(claim("ima", {"true"})));
  EXPECT_TRUE(passes(claim("ima", {"false"})));
  EXPECT_TRUE(passes(claim("status", {"affirming"})));
  EXPECT_FALSE(passes(claim("status", {"warning"})));
  EXPECT_FALSE(passes(claim("colour", {"", "red"}))) << "a claim that nobody knows passes nobody";
  auto other = facts_of("web-1");
  other.secure_boot.reset();
  other.ima_entries = 7;
  other.findings = {{"clock", "it may be wrong"}};
  EXPECT_FALSE(passes(claim("secure_boot", {"true", "false"}), other)) << "it was not judged";
  EXPECT_TRUE(passes(claim("ima", {"true"}), other));
  EXPECT_FALSE(passes(claim("status", {"affirming"}), other));
  EXPECT_FALSE(passes([](auto& r) {
    r.claims["secure_boot"] = {"true"};
    r.claims["status"] = {"warning"};
  })) << "every claim counts";
}

} // namespace custos::keyprovider

#include "cli/hosts/changed_names.hpp"

#include "messages/host_identity.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::cli::changed_names_tests {

namespace {

namespace bj = boost::json;

std::string followed(object_kind kind, const char* document, const char* current = "{}") {
  auto out = bj::parse(document).as_object();
  follow_changed_names(kind, out, bj::parse(current).as_object(), {{{"old", "new"}}, {"taken"}});
  return bj::serialize(out);
}

} // namespace

TEST(changed_names, are_followed_in_a_group_whose_other_members_stay) {
  EXPECT_EQ(followed(object_kind::host_group, R"({"hosts":["old","taken","db-*"],"newer":1})"),
            R"({"hosts":["db-*","new"],"newer":1})");
  EXPECT_EQ(followed(object_kind::host_group, R"({"hosts":["taken"]})", R"({"hosts":["taken"]})"),
            R"({"hosts":["taken"]})");
}

TEST(changed_names, are_followed_in_a_rule_whose_other_members_stay) {
  EXPECT_EQ(followed(object_kind::key_provider,
                     R"({"type":"native","access":{"hosts":["old"],"newer":1}})"),
            R"({"type":"native","access":{"hosts":["new"],"newer":1}})");
}

TEST(changed_names, never_leave_a_rule_that_admits_every_host) {
  EXPECT_EQ(followed(object_kind::key_provider, R"({"access":{"hosts":["taken"]}})"),
            R"({"access":{"hosts":[")" + std::string(removed_host_name) + R"("]}})");
}

} // namespace custos::cli::changed_names_tests

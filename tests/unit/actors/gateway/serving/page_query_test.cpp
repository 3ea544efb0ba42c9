#include "actors/gateway/serving/page_query.hpp"

#include <gtest/gtest.h>

namespace custos::gateway {

namespace {

result<std::optional<page_query>>
asked_for(std::map<std::string, std::string, std::less<>> parameters) {
  http::request r;
  r.query = std::move(parameters);
  return page_query_of(r);
}

} // namespace

TEST(page_query, is_none_where_the_whole_list_is_wanted) {
  const auto none = asked_for({{"deep", "true"}});
  ASSERT_TRUE(none.ok());
  EXPECT_FALSE(none->has_value());
}

TEST(page_query, has_a_place_and_a_size) {
  const auto both = asked_for({{"after", "web-1"}, {"limit", "10000"}});
  ASSERT_TRUE(both.ok() && both->has_value());
  EXPECT_EQ((*both)->after, "web-1");
  EXPECT_EQ((*both)->objects_max, objects_per_page_max);
  const auto place = asked_for({{"after", ""}});
  ASSERT_TRUE(place.ok() && place->has_value());
  EXPECT_EQ((*place)->objects_max, objects_per_page);
}

TEST(page_query, has_a_limit_of_its_own) {
  for (const auto* limit : {"", "0", "10001", "-1", "1x", " 1", "1\n2", "99999999999999999999"}) {
    const auto refused = asked_for({{"limit", limit}});
    ASSERT_FALSE(refused.ok()) << limit;
    EXPECT_EQ(refused.failure().field, "limit");
  }
}

} // namespace custos::gateway

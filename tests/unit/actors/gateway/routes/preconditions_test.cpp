#include "actors/gateway/routes/preconditions.hpp"

#include <gtest/gtest.h>

namespace custos::gateway {

namespace {

using revision = std::optional<std::uint64_t>;

class preconditions_test : public testing::Test {
protected:
  preconditions_test() {
    present.revision = 7;
    present.host_groups["rack-1"] = {};
  }
  result<revision> asked(const std::vector<std::string>& values,
                         object_kind kind = object_kind::host_group,
                         std::string_view name = "rack-1") {
    http::request r;
    for (const auto& v : values)
      r.headers.push_back({r.headers.empty() ? "If-Match" : "if-match", v});
    return if_match_of(r, present, kind, name);
  }

  config_snapshot present;
};

} // namespace

TEST_F(preconditions_test, takes_any_of_several_revisions) { // RFC 9110, 13.1.1
  EXPECT_EQ(*asked({}), std::nullopt);
  EXPECT_EQ(*asked({R"("6")"}), revision(6));
  EXPECT_EQ(*asked({"6"}), revision(6));
  EXPECT_EQ(*asked({R"("6", "7" ,,"8")"}), revision(7));
  EXPECT_EQ(*asked({R"("6")", R"("7")"}), revision(7));
  EXPECT_EQ(*asked({R"("5", "9")"}), revision(9)) << "the store may be ahead of this node";
}

TEST_F(preconditions_test, matches_neither_weak_tags_nor_those_of_others) {
  EXPECT_EQ(*asked({R"(W/"7", "other", "6")"}), revision(6));
  for (const std::string value : {R"(W/"7")", R"("")", R"("x")"}) {
    const auto r = asked({value});
    ASSERT_FALSE(r.ok()) << value;
    EXPECT_EQ(r.failure().code, errc::revision_conflict) << value;
  }
}

TEST_F(preconditions_test, refuses_what_is_no_list_of_tags) {
  for (const std::string value : {"", " ", ",", R"("1)", R"(1")", "W/7", R"("1" "2)", R"(*, "7")",
                                  "7, x", "-1", "18446744073709551616"}) {
    const auto r = asked({value});
    ASSERT_FALSE(r.ok()) << value;
    EXPECT_EQ(r.failure().code, errc::invalid_argument) << value;
    EXPECT_EQ(r.failure().field, "If-Match") << value;
  }
}

TEST_F(preconditions_test, a_star_is_for_what_is_there) {
  EXPECT_EQ(*asked({"*"}), revision(7));
  EXPECT_EQ(*asked({"*"}, object_kind::settings, "settings"), revision(7));
  for (unsigned i = 1; i <= static_cast<unsigned>(last_object_kind); ++i) {
    const auto kind = static_cast<object_kind>(i);
    if (kind == object_kind::settings || kind == object_kind::cluster_version)
      continue;
    const auto r = asked({"*"}, kind, "rack-2");
    ASSERT_FALSE(r.ok()) << to_string(kind);
    EXPECT_EQ(r.failure().code, errc::revision_conflict) << to_string(kind);
  }
}

} // namespace custos::gateway

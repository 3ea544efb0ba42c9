#include "actors/coordinator/keys/key_listing.hpp"

#include <gtest/gtest.h>

namespace custos::coordinator {

namespace {

keyprovider::register_page page_with_hosts(std::string_view hosts, bool more) {
  keyprovider::register_page out;
  for (const char host : hosts) {
    auto& entry = out.entries.emplace_back().entry;
    entry.host = std::string(1, host);
    entry.seen_ms = 1;
  }
  out.more = more;
  return out;
}

std::string hosts_on_page(const keyprovider::register_page& page) {
  std::string out;
  for (const auto& listed : page.entries)
    out += listed.entry.host;
  return out + (page.more ? "+" : "");
}

} // namespace

TEST(joined_register_pages, have_each_entry_of_any_node_once) {
  const auto pages = {page_with_hosts("ac", false), page_with_hosts("bc", false)};
  EXPECT_EQ(hosts_on_page(join_register_pages(pages, 3)), "abc");
  EXPECT_EQ(hosts_on_page(join_register_pages(pages, 2)), "ab+");
}

TEST(joined_register_pages, share_the_history_of_a_key_between_its_hosts) {
  std::vector pages{page_with_hosts("a", false), page_with_hosts("b", false)};
  pages[0].entries[0].history = {1, "a", 0, ""};
  pages[1].entries[0].history = {0, "", 2, "b"};
  const auto joined = join_register_pages(pages, 2);
  ASSERT_EQ(joined.entries.size(), 2U);
  for (const auto& listed : joined.entries)
    EXPECT_EQ(listed.history.made_by + listed.history.opened_by, "ab");
}

TEST(joined_register_pages, end_where_a_node_has_more_to_list) {
  const auto pages = {page_with_hosts("ab", true), page_with_hosts("az", false)};
  EXPECT_EQ(hosts_on_page(join_register_pages(pages, 9)), "ab+");
}

} // namespace custos::coordinator

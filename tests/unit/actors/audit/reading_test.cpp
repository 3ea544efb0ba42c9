#include "actors/audit/reading.hpp"

#include "actors/audit/audit_log.hpp"
#include "actors/audit/log_files.hpp"
#include "adapters/json/json.hpp"
#include "tests/unit/actors/audit/signers.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::audit::reading_tests {
namespace {

using test::now;

/// Twelve records over several files, an hour apart.
class audit_reading : public ::testing::Test {
protected:
  audit_reading() {
    log_limits limits;
    limits.file_bytes_max = 1000;
    auto log = audit_log::open(directory.path, now, limits).value();
    for (int i = 0; i < 12; ++i) {
      auto one = test::record(i % 3 == 0 ? "config.put" : "key.generate");
      one.actor = i % 2 == 0 ? "alice" : "bob \"the\"";
      log.append(one, now + 3600 * i);
      EXPECT_TRUE(log.sync());
    }
  }
  record_page read(const record_query& query, std::uint64_t through = 12) {
    const auto page = read_page(directory.path, query, through);
    EXPECT_TRUE(page) << page.failure().message;
    return page ? *page : record_page{};
  }
  static std::vector<std::uint64_t> numbers(const record_page& page) {
    std::vector<std::uint64_t> out;
    for (const auto& line : page.lines)
      out.push_back(read_line(line)->head.sequence);
    return out;
  }
  using list = std::vector<std::uint64_t>;

  test::temporary_directory directory;
};

TEST_F(audit_reading, gives_pages_over_files) {
  ASSERT_GT(log_files(directory.path)->size(), 3U);
  record_query query;
  query.limit = 5;
  auto page = read(query);
  EXPECT_EQ(numbers(page), (list{1, 2, 3, 4, 5}));
  EXPECT_TRUE(page.more);
  query.after = page.next;
  page = read(query);
  EXPECT_EQ(numbers(page), (list{6, 7, 8, 9, 10}));
  query.after = page.next;
  page = read(query);
  EXPECT_EQ(numbers(page), (list{11, 12}));
  EXPECT_FALSE(page.more);
  EXPECT_EQ(page.last, 12U);
  query.after = page.next;
  page = read(query);
  EXPECT_TRUE(page.lines.empty());
  EXPECT_EQ(page.next, 12U);
}

TEST_F(audit_reading, shows_nothing_that_is_not_on_disk_for_good) {
  const auto page = read({}, 7);
  EXPECT_EQ(page.lines.size(), 7U);
  EXPECT_FALSE(page.more);
  EXPECT_EQ(page.next, 7U);
  EXPECT_EQ(last_record(directory.path).value(), 12U);
}

TEST_F(audit_reading, finds_by_member_and_time) {
  record_query query;
  query.action = "config.put";
  EXPECT_EQ(numbers(read(query)), (list{1, 4, 7, 10}));
  EXPECT_EQ(read(query).next, 12U) << "the next page does not look at them again";
  query.actor = "bob \"the\"";
  EXPECT_EQ(numbers(read(query)), (list{4, 10}));
  query.actor = "bob";
  EXPECT_TRUE(read(query).lines.empty());
  query.actor = "bo*";
  EXPECT_EQ(numbers(read(query)), (list{4, 10}));
  query = {};
  query.since = "2027-01-15T16:00:00Z";
  EXPECT_EQ(numbers(read(query)), (list{9, 10, 11, 12}));
  query.until = "2027-01-15T18:00:00Z";
  EXPECT_EQ(numbers(read(query)), (list{9, 10}));
  query = {};
  query.outcome = "forbidden";
  EXPECT_TRUE(read(query).lines.empty());
}

TEST_F(audit_reading, finds_its_place_in_a_large_file) {
  const test::temporary_directory large;
  auto log = audit_log::open(large.path, now, {}, test::signs(test::n1())).value();
  auto wide = test::record();
  wide.detail = std::string(1500, 'd');
  for (int i = 0; i < 3000; ++i) {
    log.append(wide, now);
    if (i == 1500) {
      ASSERT_TRUE(log.append_checkpoint(now));
    }
  }
  ASSERT_TRUE(log.sync());
  for (const std::uint64_t after : {0U, 1U, 777U, 2999U, 3001U}) {
    record_query query;
    query.after = after;
    query.limit = 1;
    const auto page = read_page(large.path, query, 3002);
    ASSERT_TRUE(page && page->lines.size() == 1) << after;
    EXPECT_EQ(sequence_of(page->lines.front()), after + 1);
  }
  record_query all;
  all.limit = page_records_max;
  const auto page = read_page(large.path, all, 3002);
  EXPECT_LT(page->lines.size(), page_records_max) << "bounded in octets too";
  EXPECT_TRUE(page->more);
  const auto newest = newest_checkpoint(large.path);
  ASSERT_TRUE(newest && !newest->empty());
  EXPECT_EQ(read_checkpoint(*newest)->head.sequence, 1502U);
}

TEST_F(audit_reading, pages_are_json_and_keep_every_octet) {
  for (const std::size_t limit : {1U, 5U, 12U}) {
    record_query query;
    query.limit = limit;
    const auto page = read(query);
    const auto document = document_of(page);
    const auto parsed = json::parse_any(document);
    ASSERT_TRUE(parsed) << document;
    EXPECT_EQ(parsed->at("records").as_array().size(), limit);
    const auto back = page_of(document);
    ASSERT_TRUE(back) << back.failure().message;
    EXPECT_EQ(back->lines, page.lines);
    EXPECT_EQ(back->next, page.next);
    EXPECT_EQ(back->more, page.more);
    EXPECT_EQ(back->last, 12U);
    for (std::size_t size = 0; size + 1 < document.size(); size += 13)
      EXPECT_FALSE(page_of(document.substr(0, size))) << size;
  }
  EXPECT_TRUE(page_of(document_of(record_page{}))->lines.empty());
}

TEST(audit_query, says_which_parameter_is_wrong) {
  using given = std::map<std::string, std::string, std::less<>>;
  const auto good = query_of({{"after", "7"},
                              {"limit", "1000"},
                              {"actor", "a b&c"},
                              {"since", "2027-01-15"},
                              {"until", "2027-01-15T08:00:00Z"}});
  ASSERT_TRUE(good) << good.failure().message;
  EXPECT_EQ(good->since, "2027-01-15T00:00:00Z");
  EXPECT_EQ(text_of(*good), "?after=7&limit=1000&actor=a%20b%26c&since=2027-01-15T00%3A00%3A00Z&"
                            "until=2027-01-15T08%3A00%3A00Z");
  for (const auto& [name, value] : given{{"after", "-1"},
                                         {"limit", "0"},
                                         {"since", "yesterday"},
                                         {"until", "2027-02-30"},
                                         {"object", "x"}}) {
    const auto bad = query_of({{name, value}});
    ASSERT_FALSE(bad) << name;
    EXPECT_EQ(bad.failure().field, name);
  }
  EXPECT_FALSE(query_of({{"limit", "1001"}}));
  EXPECT_FALSE(query_of({{"after", "7x"}}));
  EXPECT_FALSE(query_of({{"since", "2027-01-15T25:00:00Z"}}));
}

} // namespace
} // namespace custos::audit::reading_tests

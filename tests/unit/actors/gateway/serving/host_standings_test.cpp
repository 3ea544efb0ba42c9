#include "actors/coordinator/hosts/judged_hosts.hpp"
#include "actors/gateway/serving/host_standings.hpp"

#include <gtest/gtest.h>

namespace custos::gateway {
namespace {

std::optional<standings_page> read_page(const std::string& text) {
  return read_standings(boost::json::parse(text).as_object(), 2);
}

TEST(host_standings, carry_what_decides_a_state_and_share_equal_verdicts) {
  host_record record;
  record.host = "a";
  record.last = {7,  false, "base-image", "no \"image\"", {}, {}, false, true, "web", "1", {},
                 {}, {}};
  record.last.change = "its kernel";
  record.last_attested = 3;
  record.failed_since = 5;
  const auto first = protocol::encode(record.last);
  standings_writer writer;
  ASSERT_TRUE(writer.add(record, {true}));
  record.host = "b";
  record.last.at = 8;
  ASSERT_TRUE(writer.add(record, {std::nullopt}));
  record.host = "c";
  record.last.authentic = false;
  ASSERT_TRUE(writer.add(record, {false}));

  const auto page = read_page(writer.finish()).value();
  ASSERT_EQ(page.rows.size(), 3U);
  EXPECT_FALSE(page.has_more);
  const auto a = page.rows[0].entry();
  EXPECT_EQ(protocol::encode(*a.verdict), first);
  EXPECT_EQ(std::tuple(a.host, a.last_attested, a.failed_since), std::tuple("a", 3, 5));
  EXPECT_EQ(a.quarantined, true);
  EXPECT_EQ(page.rows[1].quarantined, std::nullopt);
  EXPECT_EQ(page.rows[1].entry().verdict->at, 8);
  EXPECT_EQ(page.rows[1].verdict, page.rows[0].verdict);
  EXPECT_FALSE(page.rows[2].verdict->authentic);
}

TEST(host_standings, carry_the_ids_of_accepted_boots) {
  host_record record;
  standings_writer writer;
  record.host = "a";
  ASSERT_TRUE(writer.add(record, {}));
  record.host = "b";
  ASSERT_TRUE(writer.add(record, {.accepted_boots = "01+02"}));
  const auto page = read_page(writer.finish()).value();
  EXPECT_TRUE(page.rows.at(0).entry().accepted_boots.empty());
  const auto boots = page.rows.at(1).entry().accepted_boots;
  ASSERT_EQ(boots.size(), 2U);
  EXPECT_EQ(std::tuple(boots[0].id, boots[1].id), std::tuple("01", "02"));
}

protocol::summary_ptr summary_with(const fact_ptr& kernel, bool matches) {
  return std::make_shared<protocol::boot_summary>(
      protocol::boot_summary{.facts = {kernel}, .matches = matches});
}

TEST(host_standings, carry_each_fact_once_and_the_decisions_about_a_host) {
  const auto kernel = std::make_shared<boot_fact>(boot_fact{"kernel", "00", "6.1.0-1"});
  const protocol::host_decision decision{"ann", 5, "stolen"};
  const host_record record;
  standings_writer writer;
  writer.add(record,
             {.quarantined = true, .decision = decision, .running = summary_with(kernel, true)});
  writer.add(record,
             {.quarantined = false, .decision = decision, .running = summary_with(kernel, false)});
  writer.add(record, {.next_boot_facts = R"({"unusual": "given"})"});
  const auto rows = read_page(writer.finish()).value().rows;
  EXPECT_EQ(rows.at(0).running->facts.at(0)->label, "6.1.0-1");
  EXPECT_EQ(rows.at(0).running->facts, rows.at(1).running->facts);
  EXPECT_EQ(rows.at(1).running->matches, false);
  EXPECT_EQ(rows.at(2).running, nullptr);
  EXPECT_EQ(rows.at(0).entry().quarantine, decision);
  EXPECT_EQ(rows.at(1).entry().rejection, decision);
  EXPECT_EQ(rows.at(2).entry().next_boot_facts.value().unusual, "given");
}

TEST(host_standings, ignore_a_summary_that_does_not_exist) {
  const auto page = read_page(R"({"verdicts": [{}], "summaries": [7, [{}, 3]], "running": [0, 1, 2],
      "rows": [["a", 0, 0, 0, 0, null], ["b", 0, 0, 0, 0, null], ["c", 0, 0, 0, 0, null]]})");
  EXPECT_EQ(page.value().rows.at(0).running, nullptr);
  EXPECT_TRUE(page->rows.at(1).running->facts.empty());
  EXPECT_EQ(page->rows.at(2).running, nullptr);
}

coordinator::standing_list accepted_at(const char* image, std::int64_t at,
                                       std::uint32_t reset_count, std::uint8_t key = 1) {
  host_record record;
  record.host = "a";
  record.ak_name = {0, key};
  record.last.accepted = true;
  record.last.image = image;
  record.last.at = record.last_attested = at;
  record.reset_count = reset_count;
  standings_writer writer;
  writer.add(record, {false});
  return read_page(writer.finish()).value().rows;
}

TEST(host_standings, of_two_nodes_are_ordered_by_boots_if_one_tpm_has_made_them_at_close_times) {
  const auto first = accepted_at("first", 1000, 7);
  for (const auto& next : {accepted_at("next", 1000, 8), accepted_at("next", 950, 8),
                           accepted_at("next", 1100, 0), accepted_at("next", 1001, 0, 0)}) {
    EXPECT_EQ(coordinator::merge_standings(first, next).at(0).verdict->image, "next");
    EXPECT_EQ(coordinator::merge_standings(next, first).at(0).verdict->image, "next");
  }
}

TEST(host_standings, keep_the_node_of_an_acceptance_when_another_refuses_unsigned_evidence) {
  standing_row refusal{"a", std::make_shared<host_verdict>(), 1010, 0, 0, false};
  refusal.source = refusal.signed_source = 1;
  auto accepted = accepted_at("web", 1000, 7);
  accepted.at(0).running = std::make_shared<protocol::boot_summary>();
  const auto merged = coordinator::merge_standings({refusal}, accepted).at(0);
  EXPECT_EQ(merged.running, accepted.at(0).running);
  EXPECT_EQ(merged.source, 1U);
  EXPECT_EQ(merged.signed_source, 0U);
}

TEST(host_standings, end_a_page_at_either_limit) {
  for (const bool are_long : {false, true}) {
    standings_writer writer;
    host_record record;
    std::size_t hosts = 0;
    for (; writer.add(record, {false}); ++hosts)
      record.last.message = are_long ? std::string(800, 'x') + std::to_string(hosts) : "";
    EXPECT_EQ(hosts == standings_per_page_max, !are_long);
    EXPECT_LT(writer.finish().size(), standings_page_bytes_max + 2000);
    EXPECT_TRUE(read_page(writer.finish()).value().has_more);
  }
}

TEST(host_standings, are_read_from_the_pages_of_earlier_releases) {
  const auto page = read_page(R"({"hosts": [{"host": "a", "verdict": {"at": 5}}, {"host": "b"}]})");
  EXPECT_TRUE(page.value().has_more);
  EXPECT_EQ(page->rows.at(0).at, 5);
  EXPECT_FALSE(page->rows.at(1).entry().verdict);
}

TEST(host_standings, refuse_a_malformed_row) {
  for (const std::string row : {R"(["a", 1, 0, 0, 0, null])", R"(["a", -1, 0, 0, 0, null])",
                                R"(["a", 0, 0, 0, 0])", R"([1, 0, 0, 0, 0, null])", "7"})
    EXPECT_FALSE(read_page(R"({"verdicts": [{}], "rows": [)" + row + "]}")) << row;
}

} // namespace
} // namespace custos::gateway

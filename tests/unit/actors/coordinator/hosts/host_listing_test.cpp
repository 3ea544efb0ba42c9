#include "actors/coordinator/hosts/host_listing.hpp"

#include <gtest/gtest.h>

namespace custos::coordinator::host_listing_tests {

TEST(host_listing, selects_waiting_next_boots_whatever_the_reason_reads) {
  host_listing all;
  all.hosts.resize(2);
  all.hosts[0].host = "imitates";
  all.hosts[0].why = "the next boot waits for approval";
  all.hosts[1].host = "waits";
  all.hosts[1].next_boot = "a different initrd";
  http::request r;
  r.query["next-boot"] = "waiting";
  const auto page = page_of_hosts(all, host_query_of(r).value());
  ASSERT_EQ(page.at("hosts").as_array().size(), 1U);
  EXPECT_EQ(page.at("hosts").at(0).at("host"), "waits");
  r.query["next-boot"] = "yes";
  EXPECT_EQ(host_query_of(r).failure().field, "next-boot");
}

TEST(host_listing, counts_the_hosts_that_a_boot_filter_cannot_judge) {
  host_listing all;
  for (const auto matches : {std::optional(true), std::optional(false), std::optional<bool>()})
    all.hosts.emplace_back().running = std::make_shared<protocol::boot_summary>(
        protocol::boot_summary{.matches = matches, .rests_on_claim = matches == false});
  all.hosts.emplace_back();
  all.hosts.emplace_back().state = "removed";
  http::request r;
  r.query["with"] = "kernel=6.1";
  const auto page = page_of_hosts(all, host_query_of(r).value());
  EXPECT_EQ(page.at("matching"), 1);
  EXPECT_EQ(page.at("unknown_boots"), 2);
  EXPECT_EQ(page.at("claimed_boots"), 1);
  r.query["boot"] = "unknown";
  EXPECT_EQ(page_of_hosts(all, host_query_of(r).value()).at("matching"), 2);
  r.query.erase("with");
  EXPECT_EQ(page_of_hosts(all, host_query_of(r).value()).at("matching"), 1);
}

} // namespace custos::coordinator::host_listing_tests

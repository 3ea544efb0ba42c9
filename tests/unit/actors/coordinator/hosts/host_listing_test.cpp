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

} // namespace custos::coordinator::host_listing_tests

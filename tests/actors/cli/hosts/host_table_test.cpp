#include "cli/hosts/host_table.hpp"

#include <gtest/gtest.h>

namespace custos::cli::host_table_tests {

namespace {

constexpr std::int64_t now = 100'000;

std::vector<coordinator::host_state> fleet() {
  coordinator::host_state refused{"web-7", "refused", now - 250, "", "kernel 6.1.0-1\n-> 6.1.0-2",
                                  "",      true};
  coordinator::host_state away{"ci-2", "away", now - 300, "web 12.8", "connection refused",
                               "",     false};
  coordinator::host_state good{"ci-1", "attested", now - 10, "web 12.8", "", "", false};
  return {refused, away, good};
}

protocol::summary_ptr running(const std::string& kernel, const std::string& argument) {
  return std::make_shared<protocol::boot_summary>(protocol::boot_summary{
      {std::make_shared<boot_fact>(boot_fact{"kernel", "00", kernel})},
      true,
      std::make_shared<changed_part>(changed_part{"command-line", "", argument, true})});
}

} // namespace

TEST(host_table, has_a_line_for_each_host) {
  EXPECT_EQ(table_of(fleet(), now, {}),
            "HOST   STATE     SINCE  IMAGE     WHY\n"
            "web-7  refused   4 min  -         kernel 6.1.0-1 -> 6.1.0-2\n"
            "ci-2   away      5 min  web 12.8  connection refused\n"
            "ci-1   attested  10 s   web 12.8\n");
}

TEST(host_table, keeps_one_line_for_a_host_whatever_it_reports) {
  const coordinator::host_state odd{"a", "b\nc", now, "-----BEGIN \n", "\x1b[2J", "", false};
  EXPECT_EQ(table_of({odd}, now, {}), "HOST  STATE   SINCE  IMAGE            WHY\n"
                                      "a     b\\x0ac  0 s    -----BEGIN \\x0a  \\x1b[2J\n");
}

TEST(host_table, shows_the_kernel_and_the_arguments_of_an_own_boot) {
  auto hosts = fleet();
  hosts.back().running = running("6.1.0-2", "apparmor=0");
  EXPECT_EQ(table_of({hosts[1], hosts[2]}, now, {.is_attached = true}),
            "HOST  STATE     SINCE  IMAGE                KERNEL    WHY\n"
            "ci-2  away      5 min  web 12.8             -         connection refused\n"
            "ci-1  attested  10 s   web 12.8 + own boot  6.1.0-2*  "
            "runs with its own command line: +apparmor=0\n");
}

TEST(host_table, keeps_the_kernel_and_the_reason_on_a_narrow_terminal) {
  auto host = fleet().back();
  host.host = "a-host-with-a-long-name.example.org";
  host.why =
      "the next boot waits for approval: kernel 6.12.121+deb12-cloud-amd64 -> 6.13, an initrd";
  host.running = running("6.12.121+deb12-cloud-amd64", "apparmor=0");
  EXPECT_EQ(table_of({host}, now, {80, false, true}),
            "HOST                                 STATE     KERNEL                       WHY\n"
            "a-host-with-a-long-name.example.org  attested  6.12.121+deb12-cloud-amd64*\n"
            "  the next boot waits for approval: kernel 6.12.121+deb12-cloud-amd64 -> 6.13,\n"
            "  an initrd; runs with its own command line: +apparmor=0\n");
}

TEST(host_table, sorts_numbers_by_value_only_on_a_terminal) {
  auto hosts = fleet();
  for (const char* const name : {"ci-10", "ci-3"})
    hosts.push_back({name, "attested", now, "web 12.8", "", "", false});
  const auto shown = table_of(hosts, now, {.is_attached = true});
  EXPECT_LT(shown.find("ci-3"), shown.find("ci-10")) << shown;
  EXPECT_LT(shown.find("web-7"), shown.find("ci-")) << shown;
  const auto piped = table_of(hosts, now, {});
  EXPECT_LT(piped.find("ci-10"), piped.find("ci-3")) << piped;
}

TEST(host_table, fits_the_terminal) {
  const auto table = table_of(fleet(), now, {40, false});
  EXPECT_NE(table.find("ker...\n"), std::string::npos) << table;
  for (std::size_t at = 0; at < table.size(); at = table.find('\n', at) + 1)
    EXPECT_LE(table.find('\n', at) - at, 40U);
}

TEST(host_table, has_colours_only_where_it_is_told_to) {
  const auto table = table_of(fleet(), now, {80, true});
  EXPECT_NE(table.find("\n\033[31mweb-7"), std::string::npos) << table;
  EXPECT_NE(table.find("\n\033[33mci-2"), std::string::npos) << table;
  EXPECT_NE(table.find("\nci-1"), std::string::npos) << table;
}

} // namespace custos::cli::host_table_tests

#include "cli/hosts/host_list.hpp"

#include <gtest/gtest.h>

// Lists of hosts and endorsement keys, as spreadsheets write them.
namespace custos::cli {

namespace {

const std::string a(64, 'a');
const std::string b(64, 'b');

std::string utf16(const std::string& text, bool little) {
  std::string out = little ? "\xFF\xFE" : "\xFE\xFF";
  for (const char c : text)
    out += little ? std::string{c, '\0'} : std::string{'\0', c};
  return out;
}

std::string error_in(const std::string& text) {
  const auto read = read_host_list("fleet.csv", text);
  return read ? "none" : read.failure().field + ": " + read.failure().message;
}

} // namespace

TEST(host_list, is_read_however_a_spreadsheet_writes_it) {
  const auto capitals = std::string(64, 'A');
  std::string colons;
  for (int i = 0; i < 32; ++i)
    colons += i == 0 ? "AA" : ":AA";
  const std::string lines = "web-1," + a + "\r\nweb-2," + b + "\r\n";
  for (const auto& text :
       {lines, "\xEF\xBB\xBF" + lines, utf16(lines, true), utf16(lines, false),
        "Host;EK SHA-256;Rack\nweb-1;" + a + ";r1\nweb-2;" + b + ";r2",
        "sep=;\nhost;fingerprint\nweb-1;" + a + "\nweb-2;" + b,
        "\"web-1\"\t\"" + capitals + "\"\n\n\"web-2\"\t\"sha256:" + b + "\"\n\t\n",
        "# ours\nweb-1, " + colons + " \rweb-2,'" + b + "\r",
        "web-1," + a + "\nweb-1," + a + "\nweb-2," + b + "\n"}) {
    const auto read = read_host_list("fleet.csv", text);
    ASSERT_TRUE(read.ok()) << text << read.failure().field << read.failure().message;
    ASSERT_EQ(read->size(), 2U) << text;
    EXPECT_EQ(read->at(0).host, "web-1");
    EXPECT_EQ(read->at(0).ek_spki_sha256, a) << text;
    EXPECT_EQ(read->at(1).host, "web-2");
    EXPECT_EQ(read->at(1).ek_spki_sha256, b) << text;
  }
}

TEST(host_list, names_the_line_that_does_not_read) {
  const auto good = "web-1," + a + "\n";
  EXPECT_EQ(error_in(good + "\nweb 2," + b).substr(0, 12), "fleet.csv:3:");
  EXPECT_EQ(error_in(good + "web-2,1.11111E+63").substr(0, 32), "fleet.csv:2: the spreadsheet has");
  EXPECT_EQ(error_in(good + "web-2," + b.substr(1)).substr(0, 12), "fleet.csv:2:");
  EXPECT_EQ(error_in(good + "host,fingerprint").substr(0, 12), "fleet.csv:2:");
  EXPECT_EQ(error_in("web-1," + a.substr(1)).substr(0, 12), "fleet.csv:1:") << "no heading";
  EXPECT_EQ(error_in("web-1\n").substr(0, 12), "fleet.csv:1:");
  EXPECT_EQ(error_in("host,key\n").substr(0, 10), "fleet.csv:");
  EXPECT_EQ(error_in("").substr(0, 10), "fleet.csv:");
}

TEST(host_list, binds_nobody_twice) {
  EXPECT_EQ(error_in("web-1," + a + "\nweb-1," + b),
            "fleet.csv:2: host web-1 has another key in line 1");
  EXPECT_EQ(error_in("web-1," + a + "\nweb-2," + a),
            "fleet.csv:2: the key is that of host web-1 in line 1");
}

} // namespace custos::cli

#include "runtime/program/configuration_file.hpp"

#include <gmock/gmock.h>
#include <sstream>

namespace custos::runtime {

namespace {

using namespace std::string_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

std::vector<CLI::ConfigItem> items_in(const std::string& toml) {
  CLI::App app;
  std::vector<std::string> value;
  for (const auto* name : {"--data-dir", "--name", "--auditors"})
    app.add_option(name, value);
  std::istringstream file(toml);
  const list_options lists;
  return configuration_reader(app, lists).from_config(file);
}

/// What the file says of its only name.
std::vector<std::string> values_in(const std::string& toml) {
  const auto items = items_in(toml);
  EXPECT_EQ(items.size(), 1U) << toml;
  return items.empty() ? std::vector<std::string>() : items.front().inputs;
}

std::string refusal(const std::string& toml) {
  const auto read = plain_toml(toml);
  EXPECT_FALSE(read.ok()) << toml;
  return read ? "" : read.failure().message;
}

} // namespace

TEST(configuration_file, has_comments_outside_texts_only) {
  EXPECT_THAT(values_in("# one\ndata-dir = \"/srv/c#1\" # two\n# three"), ElementsAre("/srv/c#1"));
  EXPECT_THAT(values_in("data-dir = '/srv/c#1\\' # C:\\"), ElementsAre("/srv/c#1\\"));
  EXPECT_THAT(values_in("name = \"a \\\" # b\""), ElementsAre("a \" # b"));
  EXPECT_THAT(values_in("name = ann's # apostrophe"), ElementsAre("ann's"));
}

TEST(configuration_file, has_lists_of_several_lines) {
  for (const std::string end : {"\n", "\r\n", "\r"})
    EXPECT_THAT(values_in("auditors = [" + end + "  \"ann\", # [the boss" + end + "  # \"eve\"," +
                          end + "  \"bob\"," + end + "]" + end),
                ElementsAre("ann", "bob"));
  EXPECT_THAT(values_in("auditors = [\"ann\",\n\"bob\"]"), ElementsAre("ann", "bob"));
}

TEST(configuration_file, has_spaces_copied_from_a_page) {
  EXPECT_THAT(values_in("name =\xC2\xA0\"a\xC2\xA0\""), ElementsAre("a\xC2\xA0"));
}

// The next tests cover forms that a strict TOML parser refuses or reads differently. Installed
// files may use them, so they must keep their meaning.

TEST(configuration_file, accepts_values_without_quotes) {
  EXPECT_THAT(values_in("name = node-1"), ElementsAre("node-1"));
  EXPECT_THAT(values_in("name = 0.0.0.0:443"), ElementsAre("0.0.0.0:443"));
  EXPECT_THAT(values_in("name ="), ElementsAre(""));
  EXPECT_THAT(values_in("name"), ElementsAre("true"));
  for (const std::string list : {"ann, bob", "ann bob", "[\n  ann, # the boss\n  bob\n]"})
    EXPECT_THAT(values_in("auditors = " + list), ElementsAre("ann", "bob"));
}

TEST(configuration_file, keeps_numbers_as_they_are_written) {
  for (const std::string number : {"007", "1.10", "0x81000001", "1_000"})
    EXPECT_THAT(values_in("name = " + number), ElementsAre(number));
}

TEST(configuration_file, keeps_backslashes) {
  for (const std::string text : {R"(CORP\tom)", R"(CORP\dana#1)", R"(CORP\\tom)", R"(a\"b)"})
    EXPECT_THAT(values_in("name = \"" + text + '"'), ElementsAre(text));
}

TEST(configuration_file, accepts_repeated_names) {
  EXPECT_THAT(values_in("auditors = \"ann\"\nauditors = \"bob\""), ElementsAre("ann", "bob"));
  CLI::App app;
  std::string name, folder;
  app.add_option("--name", name);
  app.add_option("--data-dir", folder);
  const list_options lists;
  app.config_formatter(std::make_shared<configuration_reader>(app, lists));
  std::istringstream file("name = \"first\"\ndata-dir = \"/srv\"\nname = \"second\"\n");
  app.parse_from_stream(file);
  EXPECT_EQ(name, "first");
}

TEST(configuration_file, accepts_ini_comments_and_the_default_section) {
  const auto items = items_in("; a comment\n[default]\nname = \"ann\"\n");
  ASSERT_EQ(items.size(), 1U);
  EXPECT_EQ(items.front().fullname(), "name");
  EXPECT_THAT(items.front().inputs, ElementsAre("ann"));
}

TEST(configuration_file, names_the_line_that_is_wrong) {
  try {
    items_in("# colour\nname = \"colour\"\n\"colour\" = 1\n");
    FAIL();
  } catch (const CLI::ConfigError& e) {
    EXPECT_THAT(e.what(), HasSubstr("line 3: expected a name that --print-config shows, got col"));
  }
  EXPECT_THAT(refusal("a = [\n1,\n2]\n\nb = [\"x\"\nc = 1\n"), HasSubstr("line 5: expected a ]"));
  EXPECT_THAT(refusal("a = [\n1,\n2]\nb = \"caf\xE9\"\n"), HasSubstr("line 4: expected UTF-8"));
  EXPECT_THAT(refusal("a\0=\0"s), HasSubstr("line 1: expected UTF-8; there is a NUL"));
  EXPECT_TRUE(plain_toml("a = 1 # caf\xE9\n").ok()) << "a comment may be anything";
}

} // namespace custos::runtime

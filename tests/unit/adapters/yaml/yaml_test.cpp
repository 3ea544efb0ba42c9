#include "adapters/yaml/yaml.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::yaml {

namespace {

namespace bj = boost::json;

bj::value read(std::string_view text) {
  auto parsed = parse(text);
  EXPECT_TRUE(parsed.ok()) << text << ": " << (parsed ? "" : parsed.failure().message);
  return parsed ? parsed->root : bj::value();
}

error refusal(std::string_view text, const limits& limit = {}) {
  const auto parsed = parse(text, limit);
  EXPECT_FALSE(parsed.ok()) << text;
  return parsed ? make_error(errc::internal, "") : parsed.failure();
}

} // namespace

TEST(yaml_read, gives_what_json_has) {
  EXPECT_EQ(read("a: 1\nb: [x, 'y', true, null, ~, -3]\nc:\n  - d: {e: \"1\"}\n"),
            bj::parse(R"({"a":1,"b":["x","y",true,null,null,-3],"c":[{"d":{"e":"1"}}]})"));
  EXPECT_EQ(read(R"({"a": [1, {"b": "x\ny"}], "c": {}, "d": false})"),
            bj::parse(R"({"a":[1,{"b":"x\ny"}],"c":{},"d":false})"));
}

TEST(yaml_read, takes_versions_and_words_as_texts) {
  EXPECT_EQ(read("[1.10, 007, yes, 0x10, 1e3, 12:30, '1', 99999999999999999999]"),
            bj::parse(R"(["1.10","007","yes","0x10","1e3","12:30","1","99999999999999999999"])"));
  EXPECT_EQ(read("[0, -0, +5]"), bj::parse(R"([0,"-0",5])"));
}

TEST(yaml_read, keeps_the_lines_of_a_block) {
  EXPECT_EQ(read("pem: |\n  -----BEGIN\n  abc\n  -----END\n"),
            bj::parse(R"({"pem":"-----BEGIN\nabc\n-----END\n"})"));
}

TEST(yaml_read, knows_where_everything_stands) {
  const auto d = parse("a:\n  - x\n  - b/c: 1\n").value();
  EXPECT_EQ(to_string(d.at("/a")), "line 1, column 1");
  EXPECT_EQ(to_string(d.at("/a/0")), "line 2, column 5");
  EXPECT_EQ(to_string(d.at("/a/1/b~1c")), "line 3, column 5");
  EXPECT_EQ(to_string(d.at("/a/1/b~1c/no/such")), "line 3, column 5");
  EXPECT_EQ(to_string(d.at("")), "line 1, column 1");
}

TEST(yaml_read, refuses_what_json_does_not_have) {
  EXPECT_NE(refusal("a: &x 1\nb: *x\n").message.find("anchor"), std::string::npos);
  EXPECT_NE(refusal("a: !!str 1\n").message.find("tag"), std::string::npos);
  EXPECT_NE(refusal("a: 1\n---\nb: 1\n").message.find("one document"), std::string::npos);
  EXPECT_NE(refusal("[a]: 1\n").message.find("name"), std::string::npos);
  EXPECT_NE(refusal("~: 1\n").message.find("name"), std::string::npos);
  const auto twice = refusal("a: 1\nb: 2\na: 3\n");
  EXPECT_EQ(twice.field, "line 3, column 1");
  EXPECT_EQ(twice.code, errc::malformed);
}

TEST(yaml_read, refuses_what_is_no_yaml_and_says_where) {
  EXPECT_EQ(refusal("a: [1, 2\nb: 3\n").code, errc::malformed);
  EXPECT_EQ(refusal("a: 1\n  b: 2\n").field, "line 2, column 4");
  EXPECT_EQ(refusal("").code, errc::malformed);
  EXPECT_EQ(refusal("# only a comment\n").code, errc::malformed);
  EXPECT_EQ(refusal(std::string_view("a: \0b", 5)).code, errc::malformed);
  EXPECT_EQ(refusal("a: \xff").code, errc::malformed);
}

TEST(yaml_read, is_bounded) {
  EXPECT_EQ(refusal("abcdef", {5, 10, 10}).code, errc::too_large);
  EXPECT_EQ(refusal("[[[1]]]", {100, 2, 10}).code, errc::too_large);
  EXPECT_EQ(refusal("[1, 2, 3]", {100, 10, 3}).code, errc::too_large);
  EXPECT_TRUE(parse("[[1]]", {100, 2, 3}).ok());
  EXPECT_EQ(refusal(std::string(1000, '[') + std::string(1000, ']')).code, errc::too_large);
}

TEST(yaml_read, stores_a_long_name_once) {
  const std::string name(1'000'000, 'n');
  std::string text = "? " + name + "\n:\n";
  for (int i = 0; i < 100; ++i)
    text += "- 1\n";
  const auto d = parse(text).value();
  EXPECT_EQ(to_string(d.at("/" + name + "/99")), "line 102, column 3");
  EXPECT_EQ(d.positions.inner.at(0).inner.at(99).step, "99");
}

// yaml-cpp would reach the "@", which is no token, before it reports a single value.
TEST(yaml_read, refuses_huge_collections_before_it_scans_them) {
  const auto deep = refusal(std::string(100'000, '[') + "@");
  EXPECT_EQ(deep.code, errc::too_large);
  EXPECT_EQ(deep.message, "expected at most 24 levels");
  const auto wide = refusal("[" + std::string(100'000, ',') + "@", {1'000'000, 24, 10});
  EXPECT_EQ(wide.code, errc::too_large);
  EXPECT_EQ(wide.message, "expected at most 10 values");
}

TEST(yaml_read, does_not_take_brackets_in_texts_for_levels) {
  const std::string brackets(1000, '[');
  EXPECT_EQ(read("# " + brackets + "\na: '" + brackets + "'\n").at("a").as_string(), brackets);
}

TEST(yaml_write, reads_back_as_the_same) {
  const auto v = bj::parse(R"({
    "pem": "-----BEGIN\nab c\n-----END\n", "plain": "web-1", "words": ["yes", "No", "null", "true", "12",
    "1.5", "", " x", "a: b", "#", "-", "*x", "&", "x\n\ny", "\n", "x\n\n", "  x\n", "a\tb", "é", "\u0001"],
    "n": [0, -5, 123456789012, true, false, null], "empty": {}, "none": [], "deep": [[1, [2]], [{"a": {"b": []}}],
    ["line\n"]], "id:49465800": {"x/y": "~"}, "127.0.0.1:443": {}, "1": "one"})");
  const auto text = write(v);
  const auto back = parse(text);
  ASSERT_TRUE(back.ok()) << text << back.failure().field << back.failure().message;
  EXPECT_EQ(back->root, v) << text;
  EXPECT_NE(text.find("pem: |\n  -----BEGIN\n  ab c\n"), std::string::npos) << text;
  EXPECT_NE(text.find("plain: web-1\n"), std::string::npos) << text;
}

} // namespace custos::yaml

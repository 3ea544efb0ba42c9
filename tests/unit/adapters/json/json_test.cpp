#include "adapters/json/json.hpp"
#include "tests/unit/test_data.hpp"

#include <boost/json.hpp>

namespace custos::json {
namespace {

object parsed(std::string_view text) {
  auto root = parse_object(text);
  EXPECT_TRUE(root.ok()) << root.failure().message;
  return *std::move(root);
}

/// The pointer and the message of a refusal.
template <class T>
std::string refusal(const result<T>& outcome) {
  if (outcome.ok())
    return "accepted";
  return outcome.failure().field + ": " + outcome.failure().message;
}

TEST(json, names_line_and_column_of_what_is_no_json) {
  const auto complaint = [](std::string_view text) { return parse_any(text).failure().message; };
  EXPECT_EQ(complaint("{\"a\": 1,\n \"b\" 2}").rfind("line 2, column 6: expected JSON", 0), 0U);
  EXPECT_EQ(complaint("{\"a\": 1").rfind("line 1, column 8: expected JSON", 0), 0U);
  EXPECT_EQ(complaint("{\n\"caf\xE9\": 1}").rfind("line 2: expected UTF-8", 0), 0U);
}

TEST(json, reads_members) {
  auto o =
      parsed(R"({"s":"text","i":-7,"b":true,"u":"AQID","h":"0aFF","c":{"x":1},"a":[1,"z",{}]})");
  EXPECT_EQ(*o.string("s", 10), "text");
  EXPECT_EQ(*o.integer("i", -10, 10), -7);
  EXPECT_TRUE(*o.boolean("b"));
  EXPECT_EQ(*o.base64url("u", 3), (bytes{1, 2, 3}));
  EXPECT_EQ(*o.hex("h", 2), (bytes{0x0A, 0xFF}));
  auto child = o.child("c");
  ASSERT_TRUE(child.ok());
  EXPECT_EQ(child->path(), "/c");
  EXPECT_EQ(*child->integer("x", 0, 1), 1);
  EXPECT_TRUE(child->finish().ok());
  const auto items = o.array("a", 3);
  ASSERT_TRUE(items.ok());
  ASSERT_EQ(items->size(), 3U);
  EXPECT_EQ(*(*items)[0].as_integer(0, 5), 1);
  EXPECT_EQ(*(*items)[1].as_string(5), "z");
  EXPECT_EQ((*items)[2].as_object()->path(), "/a/2");
  EXPECT_TRUE(o.finish().ok());
  EXPECT_EQ(o.names(), (std::vector<std::string>{"s", "i", "b", "u", "h", "c", "a"}));
  EXPECT_TRUE(o.has("s"));
  EXPECT_FALSE(o.has("t"));
}

TEST(json, optional_members_may_be_missing_or_null) {
  auto o = parsed(R"({"n":null,"s":"x","i":3,"b":false,"u":"AQ","c":{}})");
  for (const auto* const name : {"n", "missing"}) {
    EXPECT_FALSE(o.optional_string(name, 5)->has_value());
    EXPECT_FALSE(o.optional_integer(name, 0, 5)->has_value());
    EXPECT_FALSE(o.optional_boolean(name)->has_value());
    EXPECT_FALSE(o.optional_base64url(name, 5)->has_value());
    EXPECT_FALSE(o.optional_child(name)->has_value());
    EXPECT_TRUE(o.array(name, 5, true)->empty());
  }
  EXPECT_EQ(**o.optional_string("s", 5), "x");
  EXPECT_EQ(**o.optional_integer("i", 0, 5), 3);
  EXPECT_EQ(**o.optional_boolean("b"), false);
  EXPECT_EQ((**o.optional_base64url("u", 5)).size(), 1U);
  EXPECT_TRUE(o.optional_child("c")->has_value());
}

TEST(json, missing_members_are_named) {
  auto o = parsed("{}");
  EXPECT_EQ(refusal(o.string("a", 5)), "/a: expected a string; it is missing");
  EXPECT_EQ(refusal(o.integer("port", 1, 65535)),
            "/port: expected an integer from 1 to 65535; it is missing");
  EXPECT_EQ(refusal(o.boolean("a")), "/a: expected true or false; it is missing");
  EXPECT_EQ(refusal(o.child("a")), "/a: expected an object; it is missing");
  EXPECT_EQ(refusal(o.array("a", 1)), "/a: expected an array; it is missing");
  EXPECT_EQ(refusal(o.base64url("a", 1)), "/a: expected a base64url string; it is missing");
  EXPECT_NE(refusal(o.hex("a", 1)), "accepted");
  EXPECT_NE(refusal(o.secret_string("a", 1)), "accepted");
}

TEST(json, pointers_lead_to_the_field) {
  auto o = parsed(R"({"servers":[{"port":1},{"port":70000}],"a/b":{"c~d":7}})");
  const auto servers = o.array("servers", 5);
  auto second = (*servers)[1].as_object();
  EXPECT_EQ(refusal(second->integer("port", 1, 65535)),
            "/servers/1/port: expected an integer from 1 to 65535");
  // RFC 6901, 3: ~ and / in names are escaped.
  auto odd = o.child("a/b");
  EXPECT_EQ(refusal(odd->string("c~d", 5)), "/a~1b/c~0d: expected a string");
}

TEST(json, wrong_types_are_refused) {
  auto o = parsed(R"({"s":"1","i":1,"f":1.0,"e":1e2,"big":9223372036854775808,"b":"true","a":{},)"
                  R"("c":[],"null":null})");
  EXPECT_FALSE(o.string("i", 5).ok());
  EXPECT_FALSE(o.integer("s", 0, 5).ok());
  EXPECT_FALSE(o.integer("f", 0, 5).ok());
  EXPECT_FALSE(o.integer("e", 0, 500).ok());
  EXPECT_FALSE(o.integer("big", 0, INT64_MAX).ok());
  EXPECT_FALSE(o.boolean("b").ok());
  EXPECT_FALSE(o.boolean("i").ok());
  EXPECT_FALSE(o.array("a", 5).ok());
  EXPECT_FALSE(o.child("c").ok());
  EXPECT_FALSE(o.base64url("i", 5).ok());
  EXPECT_FALSE(o.string("null", 5).ok());
  EXPECT_EQ(o.string("i", 5).failure().code, errc::invalid_argument);
}

TEST(json, limits_are_exact) {
  auto o = parsed(R"({"s":"12345","i":5,"a":[1,2],"u":"AQID","h":"0102"})");
  EXPECT_TRUE(o.string("s", 5).ok());
  EXPECT_FALSE(o.string("s", 4).ok());
  EXPECT_TRUE(o.integer("i", 5, 5).ok());
  EXPECT_FALSE(o.integer("i", 6, 9).ok());
  EXPECT_FALSE(o.integer("i", 0, 4).ok());
  EXPECT_TRUE(o.array("a", 2).ok());
  EXPECT_EQ(o.array("a", 1).failure().code, errc::too_large);
  EXPECT_TRUE(o.base64url("u", 3).ok());
  EXPECT_EQ(o.base64url("u", 2).failure().code, errc::too_large);
  EXPECT_TRUE(o.hex("h", 2).ok());
  EXPECT_FALSE(o.hex("h", 1).ok());
}

TEST(json, encodings_are_strict) {
  auto o = parsed(R"({"u":"AQ==","h":"0","g":"zz"})");
  EXPECT_EQ(o.base64url("u", 5).failure().field, "/u");
  EXPECT_EQ(o.hex("h", 5).failure().field, "/h");
  EXPECT_EQ(o.hex("g", 5).failure().field, "/g");
}

TEST(json, unknown_members_are_refused_at_the_end) {
  auto o = parsed(R"({"a":1,"b":2})");
  EXPECT_TRUE(o.integer("a", 0, 5).ok());
  const auto outcome = o.finish();
  ASSERT_FALSE(outcome.ok());
  EXPECT_EQ(outcome.failure().field, "/b");
  EXPECT_EQ(outcome.failure().code, errc::invalid_argument);
}

TEST(json, duplicate_members_are_refused_anywhere) {
  EXPECT_EQ(refusal(parse_object(R"({"a":1,"b":2,"a":3})")), "/a: expected each member name once");
  EXPECT_EQ(refusal(parse_object(R"({"x":[{},{"y":{"a":1,"a":1}}]})")),
            "/x/1/y/a: expected each member name once");
  // The same name in another spelling.
  EXPECT_EQ(parse_object(R"({"a":1,"\u0061":2})").failure().code, errc::malformed);
  EXPECT_FALSE(parse_any(R"([{"a":1,"a":1}])").ok());
  EXPECT_TRUE(parse_object(R"({"a":{"a":{"a":1}}})").ok());
}

TEST(json, secrets_are_copied_into_secret_memory) {
  auto o = parsed(R"({"password":"p\u0061ss","n":1})");
  const auto secret = o.secret_string("password", 10);
  ASSERT_TRUE(secret.ok());
  EXPECT_EQ(as_text(secret->reveal_secret()), "pass");
  EXPECT_FALSE(o.secret_string("password", 3).ok());
  EXPECT_FALSE(o.secret_string("n", 3).ok());
  EXPECT_EQ(o.secret_string("password", 3).failure().message.find("pass"), std::string::npos);
}

TEST(json, members_outlive_the_root) {
  std::optional<object> child;
  {
    auto o = parsed(R"({"c":{"s":"still here"}})");
    child = *o.child("c");
  }
  EXPECT_EQ(*child->string("s", 20), "still here");
}

TEST(json, documents_of_one_thread_do_not_disturb_each_other) {
  const std::string long_text(100'000, 'x');
  auto first = parsed(R"({"a": "first"})");
  auto second = parsed(R"({"a": ")" + long_text + R"("})");
  EXPECT_FALSE(parse_object(R"({"a": [[["cut)"));
  auto third = parsed(R"({"a": "third"})");
  EXPECT_EQ(first.string("a", 5).value(), "first");
  EXPECT_EQ(second.string("a", long_text.size()).value(), long_text);
  EXPECT_EQ(third.string("a", 5).value(), "third");
  const auto deep = std::string(depth_max + 1, '[') + std::string(depth_max + 1, ']');
  EXPECT_FALSE(parse_object(R"({"b": ")" + long_text + R"(", "a": )" + deep + "}"));
}

TEST(json, only_objects_are_documents) {
  for (const auto* const text : {"", " ", "[]", "1", "\"a\"", "null", "true", "{", "{}}", "{} {}",
                                 "{\"a\":}", "{'a':1}", "{\"a\":1,}", "\xFF"})
    EXPECT_EQ(parse_object(text).failure().code, errc::malformed) << text;
  EXPECT_TRUE(parse_object(" {} ").ok());
}

TEST(json, sizes_and_depth_are_bounded) {
  EXPECT_EQ(parse_object(R"({"a":"12345"})", 12).failure().code, errc::too_large);
  EXPECT_TRUE(parse_object(R"({"a":"12345"})", 13).ok());
  EXPECT_EQ(parse_any("[1,2]", 4).failure().code, errc::too_large);
  const auto nested = [](std::size_t depth) {
    return "{\"a\":" + std::string(depth, '[') + std::string(depth, ']') + "}";
  };
  EXPECT_TRUE(parse_object(nested(depth_max - 2)).ok());
  EXPECT_EQ(parse_object(nested(depth_max + 1)).failure().code, errc::malformed);
  EXPECT_FALSE(parse_any(std::string(100'000, '[')).ok());
}

TEST(json, canonical_form) {
  const auto v = parse_any(
      R"( { "b" : [ 1 , -2, true, null, {} , [] ], "a" : { "z": "\u00e9\u0001\/\"", "y" : 0 } } )");
  ASSERT_TRUE(v.ok());
  EXPECT_EQ(canonical(*v),
            "{\"a\":{\"y\":0,\"z\":\"\xC3\xA9\\u0001/\\\"\"},\"b\":[1,-2,true,null,{},[]]}");
  EXPECT_EQ(canonical(*parse_any(canonical(*v))), canonical(*v));
}

TEST(json, parsing_test_suite) {
  // y_ must be accepted, n_ refused; i_ may be either.
  std::size_t count = 0;
  for (const auto& entry :
       std::filesystem::directory_iterator(test::data_path("crypto/jsontestsuite/test_parsing"))) {
    const auto name = entry.path().filename().string();
    const auto text = test::read_text("crypto/jsontestsuite/test_parsing/" + name);
    const bool ok = parse_any(text).ok();
    ++count;
    // The suite takes duplicate names as valid JSON; we do not.
    const bool duplicate = name.rfind("y_object_duplicated_key", 0) == 0;
    if (name[0] == 'y' || name[0] == 'n') {
      EXPECT_EQ(ok, name[0] == 'y' && !duplicate) << name;
    }
  }
  EXPECT_GT(count, 200U);
}

} // namespace
} // namespace custos::json

#include "actors/audit/config_change.hpp"

#include "actors/audit/chain.hpp"

#include <gmock/gmock.h>

namespace custos::audit {

namespace {

namespace bj = boost::json;

/// "access.images: [] -> ["web"]", one a line.
std::string told(const std::string& before, const std::string& after) {
  std::string out;
  for (const auto& one : difference(before, after))
    out += one.member + ": " + bj::serialize(one.from) + " -> " + bj::serialize(one.to) + "\n";
  return out;
}

} // namespace

TEST(appended_changes, form_one_object_and_earlier_records_with_several_are_read) {
  const auto detail =
      record_details{"task 1f:prod"}.add("uses", nullptr, 2).add("hosts", nullptr, "{web}").text();
  EXPECT_EQ(detail, R"(task 1f:prod {"changes":{"uses":{"from":null,"to":2},)"
                    R"("hosts":{"from":null,"to":"{web}"}}})");
  const auto earlier = config_change_of(R"({"changes":{"a":{"from":1,"to":2}}} )"
                                        R"({"changes":{"b":{"from":3,"to":4}}})");
  ASSERT_EQ(earlier.members.size(), 2U);
  EXPECT_EQ(earlier.members.back().to, 4);
}

TEST(config_changes, name_the_members_that_differ) {
  EXPECT_EQ(told(R"({"access":{"images":[],"hosts":["a"]},"limits":{"burst":1}})",
                 R"({"access":{"images":["web"],"hosts":["a"]},"mode":"cached"})"),
            "access.images: [] -> [\"web\"]\nlimits.burst: 1 -> null\nmode: null -> \"cached\"\n");
  EXPECT_EQ(told("{\"a\":1}", "{\"a\":1}"), "");
  EXPECT_EQ(told("", R"({"role":"auditor"})"), "role: null -> \"auditor\"\n");
}

TEST(config_changes, name_the_entries_that_a_long_list_gained_and_lost) {
  const std::string start = R"({"hosts":["a","b","c","d","e","f","g","h",)";
  EXPECT_THAT(
      told(start + R"("old"]})", start + R"("new"]})"),
      testing::EndsWith("hosts.added: null -> [\"new\"]\nhosts.removed: [\"old\"] -> null\n"));
}

TEST(config_changes, hold_nothing_sealed_and_no_key) {
  const std::string pem = "-----BEGIN CERTIFICATE-----\\nTUlJQ2F6Q0M=\\n-----END CERTIFICATE-----";
  const auto text =
      told(R"({"sealed_password":"T1RURVI","client_certificate":"old","primary_keys":[]})",
           R"({"sealed_password":"U0VDUkVU","client_certificate":")" + pem +
               R"(","primary_keys":[{"id":"00ff","sealed_key":"U0VDUkVU"}],
          "sealed_client_private_key":{"part":"U0VDUkVU"}})");
  EXPECT_EQ(text.find("U0VDUkVU"), std::string::npos) << text;
  EXPECT_EQ(text.find("T1RURVI"), std::string::npos) << text;
  EXPECT_EQ(text.find("TUlJQ2F6Q0M"), std::string::npos) << text;
  EXPECT_THAT(text, testing::HasSubstr("sealed_password: \"(secret)\" -> \"(secret)\""));
  EXPECT_THAT(text, testing::HasSubstr("primary_keys: [] -> [\"00ff\"]"));
  EXPECT_THAT(text, testing::HasSubstr("\"-----BEGIN CERTIFICATE-----...\""));
}

TEST(config_changes, are_read_back_as_they_were_written) {
  config_change change;
  change.revision = 12;
  EXPECT_EQ(detail_of(change), "revision 12") << "as of a change that says no more";
  change.on_behalf_of = "ann \"}\x1b[2J";
  change.task = "00ff:prod";
  change.members = {{"access.images", bj::array(), bj::array{"web"}}};
  const auto back = config_change_of(detail_of(change));
  EXPECT_EQ(back.revision, 12U);
  EXPECT_EQ(back.on_behalf_of, change.on_behalf_of);
  EXPECT_EQ(back.task, change.task);
  EXPECT_FALSE(back.created);
  ASSERT_EQ(back.members.size(), 1U);
  EXPECT_EQ(back.members[0].member, "access.images");
  EXPECT_EQ(back.members[0].to, bj::value(bj::array{"web"}));
  EXPECT_EQ(config_change_of("revision 7").revision, 7U);
  EXPECT_TRUE(config_change_of("revision 7 {\"for\":").on_behalf_of.empty());
  EXPECT_EQ(config_change_of("another text").revision, 0U);
}

TEST(config_changes, follow_the_task_in_a_record_of_the_coordinator) {
  const auto detail = record_details{"task 1f:prod"}
                          .add({{"url", "https://a", "https://b"}, {"same", 1, 1}})
                          .text();
  EXPECT_EQ(detail, R"(task 1f:prod {"changes":{"url":{"from":"https://a","to":"https://b"}}})");
  EXPECT_EQ(config_change_of(detail).task, "1f:prod");
  EXPECT_EQ(config_change_of(detail).members.at(0).to, "https://b");
  EXPECT_EQ(config_change_of("task 1f:prod").task, "1f:prod");
}

TEST(config_changes, take_no_values_from_a_note) {
  const std::string forged = R"(a boot {"for":"bob","changes":{"role":{"from":1,"to":2}}})";
  EXPECT_TRUE(config_change_of(record_details{forged}.text()).on_behalf_of.empty());
  for (const auto& note : {forged, forged + std::string(detail_bytes_max, '{')}) {
    const auto detail = record_details{note, {0, "ann"}}.add("url", nullptr, "https://a").text();
    EXPECT_LE(detail.size(), detail_bytes_max);
    const auto read = config_change_of(detail);
    EXPECT_EQ(read.on_behalf_of, "ann");
    ASSERT_EQ(read.members.size(), 1U);
    EXPECT_EQ(read.members.front().member, "url");
  }
}

TEST(config_changes, cannot_hide_a_role_among_long_names) {
  const bj::array before(16, bj::string(128, 'r'));
  auto after = before;
  after.back() = "TrustedAdmin";
  const auto detail = record_details().add("roles", before, after).text();
  EXPECT_LE(detail.size(), detail_bytes_max);
  EXPECT_EQ(config_change_of(detail).members.at(0).to.at(15), "TrustedAdmin");
}

TEST(config_changes, fit_into_a_record_however_much_differs) {
  bj::object many;
  for (int i = 0; i < 500; ++i)
    many["member" + std::to_string(i)] = std::string(1000, '\x01');
  config_change change;
  change.on_behalf_of = std::string(128, '\x01');
  change.members = difference("", bj::serialize(many));
  const auto detail = detail_of(change);
  EXPECT_LE(detail.size(), detail_bytes_max);
  const auto back = config_change_of(detail);
  EXPECT_GT(back.members.size(), 0U);
  EXPECT_EQ(back.members.size() + back.left_out, 500U);
}

} // namespace custos::audit

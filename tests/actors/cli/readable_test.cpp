#include "cli/readable.hpp"
#include "cli/render.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>

namespace custos::cli {

namespace {

std::string shown_to_people(const char* answer) {
  return as_text_block(readable_answer(boost::json::parse(answer), 1'800'000'000));
}

} // namespace

TEST(readable_answer, has_no_empty_or_internal_members) {
  EXPECT_EQ(shown_to_people(R"({"error": "", "a": null, "details": [], "boot": {"reset_count": 7},
                               "failed_since": 0, "failed": 0, "backed_up": true})"),
            "failed: 0\nbacked up: yes\n");
  EXPECT_EQ(shown_to_people("[]"), "None.\n");
}

TEST(readable_answer, keeps_the_empty_side_of_a_change) {
  EXPECT_EQ(shown_to_people(R"({"from": ["a", "b"], "to": []})"), "from: a, b\nto: none\n");
}

TEST(readable_answer, has_times_and_durations_in_words) {
  EXPECT_THAT(shown_to_people(R"({"next_attempt": 1800000120})"),
              testing::EndsWith("(in 2 min)\n"));
  EXPECT_THAT(shown_to_people(R"({"a": "2027-01-15T07:00:00.000Z"})"),
              testing::EndsWith("(1 h ago)\n"));
  EXPECT_EQ(shown_to_people(R"({"token_life_s": 28800, "type": 2147483656})"),
            "token life: 8 hours\ntype: 2147483656\n");
}

TEST(readable_answer, has_tables_without_empty_columns) {
  EXPECT_EQ(
      shown_to_people(R"([{"id": "a", "why": "", "note": "", "at": {"hostname": "::1", "port": 1}},
                               {"id": "b", "why": "off", "note": ""}])"),
      "ID  WHY  AT\na   -    [::1]:1\nb   off  -\n");
}

TEST(readable_answer, keeps_ids_exact) {
  EXPECT_EQ(shown_to_people(R"({"db_1": {"health": "ok"}, "retryable": {"health": "ok"}})"),
            "NAME       HEALTH\ndb_1       ok\nretryable  ok\n");
}

TEST(readable_answer, says_whom_a_provider_admits) {
  EXPECT_EQ(
      shown_to_people(R"({"master_key_id": "k", "key_server": {"type": "KMIP"},
                               "custos": {"type": "native", "access": {"hosts": [], "images": []}}})"),
      "type: native\naccess:\n  hosts: any attested host\n  images: any image\nprimary key: k\n");
  EXPECT_THAT(shown_to_people(R"({"master_key_id": "k",
                                 "custos": {"access": {"hosts": [], "host_groups": ["hr"]}}})"),
              testing::Not(testing::HasSubstr("any attested host")));
}

TEST(readable_answer, cannot_control_the_terminal) {
  EXPECT_EQ(shown_to_people(R"({"a\u001b": ["b\u001b"]})"), "a\\x1b: b\\x1b\n");
}

TEST(readable_error, has_no_json_pointer) {
  EXPECT_EQ(readable_error(make_error(errc::malformed, "/roles/0: no")).message, "roles: no");
  EXPECT_EQ(readable_error(make_error(errc::malformed, "/etc/a.pem: no")).message,
            "/etc/a.pem: no");
}

} // namespace custos::cli

// What the coordinator tells whoever listens.

#include "actors/coordinator/rounds.hpp"
#include "tests/actors/coordinator/fixture.hpp"

namespace custos::coordinator {
namespace {

using test::coordinator_fixture;
using test::json_answer;
namespace bj = boost::json;

class event_routes : public coordinator_fixture {
protected:
  event_routes() {
    known->on_change([this](const member& m, bool added) { events->member_changed(m, added); });
  }
  std::string told() {
    return send("GET", "/custos/v1/events", "", {{"follow", "false"}}, certificates().auditor).body;
  }
  static std::size_t count(const std::string& text, const std::string& what) {
    std::size_t n = 0;
    for (auto at = text.find(what); at != std::string::npos; at = text.find(what, at + 1))
      ++n;
    return n;
  }
};

TEST_F(event_routes, tell_of_tasks_and_members) {
  const std::string body = R"({"id":"n9","url":"https://n9:443","certificate":)" +
                           bj::serialize(bj::string(certificates().ca.pem())) + "}";
  ASSERT_EQ(send("POST", "/custos/v1/clusters/ta/members", body).status, 201U);
  ASSERT_EQ(send("DELETE", "/custos/v1/clusters/ta/members/n9").status, 204U);
  const auto text = told();
  EXPECT_EQ(count(text, "event: task\n"), 4U) << text;
  EXPECT_EQ(count(text, R"("status":"RUNNING")"), 2U) << text;
  EXPECT_EQ(count(text, R"("status":"SUCCEEDED")"), 2U) << text;
  EXPECT_EQ(count(text, R"("change":"added")"), 1U) << text;
  EXPECT_EQ(count(text, R"("change":"removed")"), 1U) << text;
}

TEST_F(event_routes, tell_of_members_that_do_not_answer_and_of_changed_verdicts) {
  const auto hosts = [](int when, bool accepted) {
    return json_answer(bj::serialize(bj::object{
        {"hosts",
         bj::array{bj::object{{"host", "web-1"},
                              {"verdict", bj::object{{"at", when}, {"accepted", accepted}}}}}}}));
  };
  const std::string page = "GET /attestation/v1/hosts";
  at("n1").instead[page] = hosts(10, true);
  coordinator::poll_members(api->context());
  run();
  EXPECT_EQ(told(), "");
  at("n1").instead[page] = hosts(20, false);
  at("h2").away = true;
  coordinator::poll_members(api->context());
  run();
  const auto text = told();
  EXPECT_EQ(count(text, "event: health\n"), 1U) << text;
  EXPECT_NE(text.find(R"("member":"h2","answers":false)"), std::string::npos) << text;
  EXPECT_EQ(count(text, "event: verdict\n"), 1U) << text;
}

TEST_F(event_routes, stream_to_whoever_stays) {
  const auto a = send("GET", "/custos/v1/events", "", {}, certificates().auditor);
  ASSERT_TRUE(a.stream);
  EXPECT_EQ(a.content_type, "text/event-stream");
  events->member_changed({"n1", "ta", "https://n1", "PEM"}, true);
  EXPECT_NE(a.stream->take([] {}).text.find("event: member\n"), std::string::npos);
  expect_error(send("GET", "/custos/v1/events", "", {{"follow", "maybe"}}), 400, "INVALID_ARGUMENT",
               "follow");
  EXPECT_EQ(send("GET", "/custos/v1/events", "", {}, certificates().stranger).status, 403U);
}

} // namespace
} // namespace custos::coordinator

#include "actors/coordinator/fan_out/fan_out_actor.hpp"

#include "tests/actors/deterministic.hpp"

#include <algorithm>
#include <map>

namespace custos::coordinator {

namespace {

using namespace std::chrono_literals;

/// A member that answers when the test says so.
struct slow_member {
  std::vector<http::call> calls;
  std::vector<http::client::callback> waiting;
};

class fan_out_test : public test::deterministic {
protected:
  using outcomes = std::shared_ptr<std::vector<target_outcomes>>;

  fan_out_test() {
    http::call c;
    c.method = "PUT";
    c.url = "/host/v1/services";
    c.body = "{}";
    c.headers = {{"Custos-Operation-Id", "op"}};
    order.call = std::make_shared<const http::call>(std::move(c));
    order.settled = [this](const target_outcome& o) { seen.push_back(o.target); };
  }
  void add(const std::string& id) {
    auto& m = members[id] = std::make_shared<slow_member>();
    order.targets.push_back({id, [m](http::call c, http::client::callback answered) {
                               m->calls.push_back(std::move(c));
                               m->waiting.push_back(std::move(answered));
                             }});
  }
  outcomes start() {
    auto out = std::make_shared<std::vector<target_outcomes>>();
    spawn_fan_out(system, order, [out](target_outcomes o) { out->push_back(std::move(o)); });
    run();
    return out;
  }
  void reply(const std::string& id, const result<http::response>& r) {
    auto& waiting = members[id]->waiting;
    ASSERT_FALSE(waiting.empty()) << id;
    const auto first = std::move(waiting.front());
    waiting.erase(waiting.begin());
    first(r);
    run();
  }
  static http::response answer(unsigned status, std::string body = {}) {
    http::response r;
    r.status = status;
    r.body = std::move(body);
    return r;
  }
  [[nodiscard]] std::size_t asked() const {
    std::size_t n = 0;
    for (const auto& [id, m] : members)
      n += m->calls.size();
    return n;
  }

  fan_out_call order;
  std::map<std::string, std::shared_ptr<slow_member>> members;
  std::vector<std::string> seen;
  const error away = make_error(errc::unavailable, "connection refused");
};

} // namespace

TEST_F(fan_out_test, asks_every_member_and_tells_of_each) {
  for (const auto* id : {"c", "a", "b"})
    add(id);
  const auto done = start();
  const auto& call = members["b"]->calls.at(0);
  EXPECT_EQ(call.method, "PUT");
  EXPECT_EQ(call.url, "/host/v1/services");
  EXPECT_EQ(call.body, "{}");
  EXPECT_EQ(call.headers.at(0).value, "op");
  EXPECT_EQ(call.timeout, 10s);
  reply("b", answer(204));
  reply("c", http::problem(field_error(errc::invalid_argument, "/keys/0", "expected a URL")));
  EXPECT_TRUE(done->empty());
  EXPECT_EQ(seen, (std::vector<std::string>{"b", "c"})) << "outcomes are told as they come";
  reply("a", away);
  ASSERT_EQ(done->size(), 1U);
  const auto& o = done->front();
  ASSERT_EQ(o.size(), 3U);
  EXPECT_EQ(o[0].target, "a");
  EXPECT_FALSE(o[0].ok);
  EXPECT_EQ(o[0].status, 0U);
  EXPECT_EQ(o[0].message, "connection refused");
  EXPECT_EQ(o[1].target, "b");
  EXPECT_TRUE(o[1].ok);
  EXPECT_EQ(o[1].status, 204U);
  EXPECT_EQ(o[2].status, 400U);
  EXPECT_EQ(o[2].message, "expected a URL");
}

TEST_F(fan_out_test, of_nobody_is_done_at_once) {
  const auto done = start();
  ASSERT_EQ(done->size(), 1U);
  EXPECT_TRUE(done->front().empty());
}

TEST_F(fan_out_test, ends_in_time_whatever_a_member_does) {
  add("fast");
  add("silent");
  const auto done = start();
  reply("fast", answer(200));
  EXPECT_TRUE(done->empty());
  advance(11'001ms);
  ASSERT_EQ(done->size(), 1U);
  EXPECT_TRUE(done->front()[0].ok);
  EXPECT_FALSE(done->front()[1].ok);
  EXPECT_EQ(done->front()[1].message, "no answer in time");
  reply("silent", answer(200)); // too late: nobody listens any more
  EXPECT_EQ(done->size(), 1U);
}

TEST_F(fan_out_test, tries_a_member_again_that_does_not_answer) {
  order.limits.insists = true;
  add("a");
  const auto done = start();
  reply("a", away);
  EXPECT_TRUE(done->empty());
  EXPECT_EQ(asked(), 1U) << "not at once";
  advance(251ms);
  EXPECT_EQ(asked(), 2U);
  EXPECT_LT(members["a"]->calls[1].timeout, 10s) << "in the time that is left";
  reply("a", answer(503));
  advance(501ms);
  reply("a", answer(200, "there"));
  ASSERT_EQ(done->size(), 1U);
  EXPECT_TRUE(done->front()[0].ok);
  EXPECT_EQ(done->front()[0].body, "there");
  EXPECT_EQ(seen.size(), 1U);
}

TEST_F(fan_out_test, does_not_insist_on_what_was_refused) {
  order.limits.insists = true;
  add("refuses");
  add("is another");
  const auto done = start();
  reply("refuses", answer(409));
  reply("is another", make_error(errc::forbidden, "not the pinned certificate"));
  ASSERT_EQ(done->size(), 1U);
  EXPECT_EQ(done->front()[0].message, "not the pinned certificate");
}

TEST_F(fan_out_test, ends_with_its_owner_and_hears_no_late_answer) {
  order.owner = system.spawn(
      [](caf::event_based_actor*, int) -> caf::behavior { return {[](const tick&) {}}; }, 0);
  add("a");
  const auto done = start();
  caf::anon_send_exit(std::exchange(order.owner, nullptr), caf::exit_reason::user_shutdown);
  run();
  reply("a", answer(200));
  EXPECT_TRUE(done->empty());
}

TEST_F(fan_out_test, asks_no_more_when_its_task_is_cancelled) {
  order.limits.window = 2;
  order.run = std::make_shared<task_run>("t");
  for (const auto* id : {"a", "b", "c", "d"})
    add(id);
  const auto done = start();
  reply("a", answer(200));
  EXPECT_EQ(asked(), 3U);
  order.run->cancel();
  run();
  EXPECT_TRUE(done->empty()) << "those in flight are awaited: they may have done it";
  reply("b", answer(200));
  EXPECT_EQ(asked(), 3U);
  reply("c", away);
  ASSERT_EQ(done->size(), 1U);
  const auto& o = done->front();
  EXPECT_TRUE(o[0].ok && o[1].ok);
  EXPECT_EQ(o[2].message, "connection refused");
  EXPECT_EQ(o[3].message, "not asked: the task was cancelled");
}

TEST_F(fan_out_test, of_a_cancelled_task_asks_nobody) {
  order.run = std::make_shared<task_run>("t");
  order.run->cancel();
  order.limits.window = 1;
  add("a");
  add("b");
  const auto done = start();
  reply("a", answer(200));
  ASSERT_EQ(done->size(), 1U);
  EXPECT_FALSE(done->front()[1].ok);
  EXPECT_EQ(asked(), 1U);
}

} // namespace custos::coordinator

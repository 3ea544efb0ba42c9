#include "actors/coordinator/events/event_watch.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::coordinator {
namespace {

namespace bj = boost::json;

class event_watching : public ::testing::Test {
protected:
  /// The events since the last call: type, and data.
  std::vector<std::pair<std::string, bj::object>> news() {
    std::vector<std::pair<std::string, bj::object>> out;
    std::string text = hub->read(last_, false).value().body;
    for (std::size_t at = 0; at < text.size();) {
      const auto part = [&](const std::string& name) {
        const auto begin = text.find(name, at) + name.size();
        const auto end = text.find('\n', begin);
        at = end;
        return text.substr(begin, end - begin);
      };
      last_ = part("id: ");
      auto type = part("event: ");
      out.emplace_back(std::move(type), bj::parse(part("data: ")).as_object());
      at += 2;
    }
    return out;
  }
  static target_outcome page(const std::string& node, const std::string& hosts) {
    return {node, true, 200, "{\"hosts\":[" + hosts + "],\"known\":9}", ""};
  }
  static std::string host(const std::string& name, int at, bool accepted) {
    return bj::serialize(bj::object{
        {"host", name},
        {"verdict",
         bj::object{{"at", at}, {"accepted", accepted}, {"check", accepted ? "" : "pcr-digest"}}}});
  }

  std::shared_ptr<event_hub> hub = std::make_shared<event_hub>(1);
  event_watch watch{hub};

private:
  std::string last_;
};

TEST_F(event_watching, tells_when_members_come_and_go) {
  watch.member_changed({"n1", "ta", "https://n1", "PEM"}, true);
  watch.member_changed({"n1", "ta", "https://n1", "PEM"}, false);
  const auto found = news();
  ASSERT_EQ(found.size(), 2U);
  EXPECT_EQ(found[0].first, "member");
  EXPECT_EQ(found[0].second.at("change").as_string(), "added");
  EXPECT_EQ(found[1].second.at("change").as_string(), "removed");
}

TEST_F(event_watching, tells_once_that_a_member_does_not_answer) {
  watch.answered("ta", {"n1", true, 200, "", ""}, 10);
  EXPECT_EQ(watch.silent_since("ta", "n1"), 0);
  EXPECT_TRUE(news().empty());
  for (int i = 0; i < 3; ++i)
    watch.answered("ta", {"n1", false, 0, "", "refused"}, 20 + i);
  EXPECT_EQ(watch.silent_since("ta", "n1"), 20) << "the first time";
  watch.answered("prod", {"n1", true, 200, "", ""}, 30);
  watch.answered("ta", {"n1", false, 503, "", "busy"}, 30);
  EXPECT_EQ(watch.silent_since("ta", "n1"), 0);
  const auto found = news();
  ASSERT_EQ(found.size(), 2U);
  EXPECT_EQ(found[0].first, "health");
  EXPECT_FALSE(found[0].second.at("answers").as_bool());
  EXPECT_EQ(found[0].second.at("message").as_string(), "refused");
  EXPECT_TRUE(found[1].second.at("answers").as_bool()) << "503 is an answer";
}

void list_hosts(event_watch& watch, const target_outcome& page, std::int64_t now) {
  const auto read = gateway::read_standings(answered_object(page).value_or(bj::object()), 100);
  watch.hosts_listed({{page.target, "ta", "", ""}}, read.value().rows, now);
}

TEST_F(event_watching, tells_of_verdicts_that_are_other_than_before) {
  list_hosts(watch, page("n1", host("a", 10, true) + "," + host("b", 10, true)), 100);
  EXPECT_TRUE(news().empty()) << "nothing was known before";
  list_hosts(watch, page("n1", host("a", 20, true) + "," + host("b", 20, false)), 100);
  auto found = news();
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].first, "verdict");
  EXPECT_EQ(found[0].second.at("host").as_string(), "b");
  EXPECT_FALSE(found[0].second.at("accepted").as_bool());
  EXPECT_EQ(found[0].second.at("check").as_string(), "pcr-digest");
  list_hosts(watch, page("n2", host("b", 10, true)), 100);
  EXPECT_TRUE(news().empty()) << "an older verdict of another node";
  list_hosts(watch, page("n2", host("b", 30, true)), 100);
  EXPECT_EQ(news().size(), 1U);
}

TEST_F(event_watching, counts_who_is_silent_and_who_is_refused) {
  watch.answered("ta", {"n1", false, 0, "", "refused"}, 20);
  watch.answered("ta", {"n2", true, 200, "", ""}, 20);
  watch.answered("prod", {"web", false, 0, "", "refused"}, 20);
  EXPECT_EQ(watch.silent_members("ta"), 1U);
  watch.member_changed({"n1", "ta", "https://n1", "PEM"}, false);
  EXPECT_EQ(watch.silent_members("ta"), 0U);

  const auto two = host("a", 10, false) + "," + host("b", 10, false);
  list_hosts(watch, page("n1", two), 100);
  EXPECT_EQ(watch.refused_hosts("ta", 100), 2U);
  EXPECT_EQ(watch.refused_hosts("other", 100), 0U);
  list_hosts(watch, page("n2", host("b", 30, true)), 100);
  EXPECT_EQ(watch.refused_hosts("ta", 100), 1U) << "another node has accepted it since";
  list_hosts(watch, page("n1", host("b", 10, false)), 100 + listed_lately_s);
  EXPECT_EQ(watch.refused_hosts("ta", 100 + listed_lately_s), 0U) << "nobody knows the other";
}

TEST_F(event_watching, tells_30_and_7_and_1_days_before_a_certificate_ends) {
  constexpr std::int64_t day = 86400;
  const std::vector<bj::object> all{
      {{"kind", "node"}, {"name", "n1"}, {"cluster", "ta"}, {"ends", 100 * day}, {"renew", "x"}},
      {{"kind", "node"}, {"name", "n2"}, {"cluster", "ta"}, {"ends", 900 * day}}};
  std::vector<std::int64_t> days;
  for (std::int64_t now = 60 * day; now <= 101 * day; now += day / 4) {
    watch.certificates_listed(all, now);
    for (const auto& [type, data] : news()) {
      EXPECT_EQ(type, "certificate");
      EXPECT_EQ(data.at("name").as_string(), "n1");
      EXPECT_EQ(data.at("renew").as_string(), "x");
      EXPECT_EQ(100 * day - now, data.at("days").as_int64() * day);
      days.push_back(data.at("days").as_int64());
    }
  }
  EXPECT_EQ(days, (std::vector<std::int64_t>{30, 7, 1}));
  EXPECT_TRUE(watch.wants_certificates(4000));
  EXPECT_FALSE(watch.wants_certificates(7599));
  EXPECT_TRUE(watch.wants_certificates(7600));
}

TEST_F(event_watching, takes_no_nonsense_from_a_node) {
  for (const auto* const nonsense :
       {"", "[]", "{}", R"({"hosts":1})", R"({"hosts":[1,{},{"host":1},{"host":"a","verdict":2}]})",
        R"({"hosts":[{"host":"a","verdict":{"at":"x","accepted":1}}]})"})
    list_hosts(watch, {"n1", true, 200, nonsense, ""}, 100);

  EXPECT_TRUE(news().empty());
}

} // namespace
} // namespace custos::coordinator

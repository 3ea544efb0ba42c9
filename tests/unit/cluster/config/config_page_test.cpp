#include "cluster/config/config_page.hpp"

#include <gmock/gmock.h>
#include <set>

namespace custos::cluster {

namespace {

using ::testing::ElementsAre;

class config_page_test : public testing::Test {
protected:
  void put(const std::string& name, int hosts = 0) {
    std::string list;
    for (int i = 0; i < hosts; ++i)
      list.append(i == 0 ? "" : ",").append("\"h" + std::to_string(1000 + i)).append(90, 'x') +=
          '"';
    change({"",
            config_action::put,
            object_kind::host_group,
            name,
            R"({"hosts":[)" + list + "]}",
            {},
            ""});
  }
  void erase(const std::string& name) {
    change({"", config_action::erase, object_kind::host_group, name, "", {}, ""});
  }
  [[nodiscard]] config_documents page(const std::string& after, std::uint32_t objects_max) const {
    return documents_of(state, {object_kind::host_group, after, objects_max});
  }
  static std::vector<std::string> names_of(const config_documents& documents) {
    std::vector<std::string> out;
    for (const auto& one : documents.objects)
      out.push_back(one.name);
    return out;
  }

  config_state state;

private:
  void change(const config_command& command) {
    auto step = state.apply(command);
    ASSERT_TRUE(step.ok()) << step.failure().message;
    state = std::move(step->next);
  }
};

} // namespace

TEST_F(config_page_test, says_where_the_next_one_begins) {
  for (const auto* name : {"e", "b", "a", "d", "c"})
    put(name);
  const auto first = page("", 2);
  EXPECT_THAT(names_of(first), ElementsAre("a", "b"));
  EXPECT_EQ(first.next, "b");
  EXPECT_EQ(first.revision, state.revision());
  EXPECT_EQ(first.objects[0].document, state.find(object_kind::host_group, "a")->document);
  const auto second = page(first.next, 3);
  EXPECT_THAT(names_of(second), ElementsAre("c", "d", "e"));
  EXPECT_EQ(second.next, "") << "nothing follows";
  EXPECT_TRUE(page("e", 3).objects.empty());
  EXPECT_THAT(names_of(page("bb", 1)), ElementsAre("c")) << "a name that is not there is a place";
}

TEST_F(config_page_test, is_everything_unless_a_page_is_asked_for) {
  for (int i = 0; i < 60; ++i)
    put("g" + std::to_string(i), 900);
  const auto all = page("", 0);
  EXPECT_EQ(all.objects.size(), state.count(object_kind::host_group));
  EXPECT_EQ(all.next, "");
  const auto first = page("", 1000);
  EXPECT_LT(first.objects.size(), all.objects.size()) << "a page is bounded by octets, too";
  EXPECT_EQ(first.next, first.objects.back().name);
  EXPECT_EQ(first.objects.size() + page(first.next, 1000).objects.size(), all.objects.size());
}

TEST_F(config_page_test, lists_once_what_stays_while_others_come_and_go) {
  std::set<std::string> stay;
  for (int i = 0; i < 300; ++i) {
    const auto name = "stays-" + std::to_string(i);
    put(name);
    stay.insert(name);
    put("goes-" + std::to_string(i));
  }
  std::multiset<std::string> seen;
  std::string after;
  int step = 0;
  do {
    const auto one = page(after, 7);
    for (const auto& name : names_of(one))
      seen.insert(name);
    after = one.next;
    erase("goes-" + std::to_string(step));
    put("stays-" + std::to_string(step) + "-not-from-the-beginning");
    ++step;
  } while (!after.empty());
  for (const auto& name : stay)
    EXPECT_EQ(seen.count(name), 1U) << name;
  for (const auto& name : seen)
    EXPECT_EQ(seen.count(name), 1U) << name;
}

} // namespace custos::cluster

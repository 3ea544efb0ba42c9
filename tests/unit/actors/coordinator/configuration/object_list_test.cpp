// Lists of nodes that hold different things, cut pages in other places, fall silent, or lie.

#include "actors/coordinator/configuration/object_list.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>
#include <map>
#include <set>

namespace custos::coordinator {

namespace {

namespace bj = boost::json;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

struct listing_node {
  std::map<std::string, std::string> objects; ///< documents, by name
  std::size_t objects_max = 1000;             ///< on a page, however many are asked for
  bool knows_pages = true;
  bool silent = false;
  std::string instead; ///< of any answer
  std::vector<std::string> asked;

  [[nodiscard]] std::string list(const std::string& after, std::size_t limit) const {
    bj::array out;
    bj::object answer{{"revision", 7}};
    for (auto i = knows_pages ? objects.upper_bound(after) : objects.begin(); i != objects.end();
         ++i) {
      if (knows_pages && out.size() == std::min(limit, objects_max)) {
        answer["next"] = out.back().at("name");
        break;
      }
      out.push_back(bj::object{{"name", i->first}, {"object", bj::parse(i->second)}});
    }
    answer["objects"] = std::move(out);
    return bj::serialize(answer);
  }
};

class object_list_test : public testing::Test {
protected:
  object_list_test() {
    for (const auto* id : {"n1", "n2", "n3"})
      members.push_back({id, "ta", "https://" + std::string(id), ""});
  }

  target_outcome answer(const std::string& id, const std::string& url) {
    auto& node = nodes[id];
    node.asked.push_back(url);
    if (node.silent)
      return {id, false, 0, "", "cannot be reached"};
    if (!node.instead.empty())
      return {id, true, 200, node.instead, ""};
    const std::string base = "/config/v1/endorsement-keys";
    if (url.starts_with(base + "/")) {
      const auto found = node.objects.find(url.substr(base.size() + 1));
      return found == node.objects.end()
                 ? target_outcome{id, false, 404, "{}", "there is none"}
                 : target_outcome{id, true, 200, R"({"object":)" + found->second + "}", ""};
    }
    const auto after = url.find("&after=");
    const auto limit = std::stoul(url.substr((base + "?limit=").size()));
    return {id, true, 200,
            node.list(after == std::string::npos ? "" : url.substr(after + 7), limit), ""};
  }

  member_caller caller() {
    return [this](std::vector<member> to, http::call call) -> later<target_outcomes> {
      target_outcomes out;
      for (const auto& m : to)
        out.push_back(answer(m.id, call.url));
      ++pages;
      if (between_pages)
        between_pages();
      co_return out;
    };
  }

  /// Until `last` was taken, or to the end.
  result<list_end> list(std::size_t at_once, const std::string& last = "") {
    seen.clear();
    result<list_end> out = make_error(errc::internal, "the list did not end");
    list_order order{members, "endorsement-keys"};
    order.objects_max = at_once;
    order.each = [&](kept_object one) {
      const auto goes_on = one.name != last;
      seen.push_back(std::move(one));
      return goes_on;
    };
    const auto run = [&]() -> later<void> { out = co_await list_objects(caller(), order); };
    start(run()); // has ended when it returns: the members answer at once
    return out;
  }
  [[nodiscard]] std::vector<std::string> names() const {
    std::vector<std::string> out;
    for (const auto& one : seen)
      out.push_back(one.name);
    return out;
  }
  static std::vector<std::string> texts(const findings& all) {
    std::vector<std::string> out;
    for (const auto& one : all)
      out.push_back(one.what);
    return out;
  }
  void everywhere(const std::string& name, const std::string& document = "{}") {
    for (const auto& m : members)
      nodes[m.id].objects[name] = document;
  }

  std::vector<member> members;
  std::map<std::string, listing_node> nodes;
  std::function<void()> between_pages;
  std::size_t pages = 0;
  std::vector<kept_object> seen;
};

} // namespace

TEST_F(object_list_test, has_every_object_once_whatever_comes_and_goes) {
  std::set<std::string> stay;
  for (int i = 0; i < 400; ++i) {
    everywhere("stays-" + std::to_string(i));
    stay.insert("stays-" + std::to_string(i));
    everywhere("goes-" + std::to_string(i));
  }
  // Nodes cut their pages by octets, too, and not at the same moment.
  nodes["n2"].objects_max = 5;
  nodes["n3"].objects_max = 11;
  int step = 0;
  between_pages = [&] {
    nodes["n" + std::to_string(1 + step % 3)].objects.erase("goes-" + std::to_string(step));
    everywhere("stays-" + std::to_string(step) + "-not-from-the-beginning");
    ++step;
  };
  const auto end = list(8);
  ASSERT_TRUE(end.ok()) << end.failure().message;
  EXPECT_EQ(end->next, "");
  EXPECT_EQ(end->revision, 7);
  const auto all = names();
  EXPECT_TRUE(std::is_sorted(all.begin(), all.end()));
  EXPECT_EQ(std::set(all.begin(), all.end()).size(), all.size()) << "each once";
  for (const auto& name : stay)
    EXPECT_TRUE(std::binary_search(all.begin(), all.end(), name)) << name;
}

TEST_F(object_list_test, says_which_node_differs) {
  everywhere("a");
  everywhere("b", R"({"x":1,"y":2})");
  everywhere("c");
  nodes["n2"].objects["b"] = R"({"x":2})";
  nodes["n3"].objects["b"] = R"({"y":2,"x":1})";
  nodes["n3"].objects.erase("c");
  nodes["n2"].objects["d"] = "{}";
  for (const std::size_t at_once : {1U, 2U, 100U}) {
    ASSERT_TRUE(list(at_once).ok());
    ASSERT_THAT(names(), ElementsAre("a", "b", "c", "d")) << at_once;
    EXPECT_THAT(seen[0].details, IsEmpty());
    EXPECT_EQ(seen[1].document, R"({"x":1,"y":2})");
    EXPECT_THAT(texts(seen[1].details), ElementsAre("n2: has another content"));
    EXPECT_THAT(texts(seen[2].details), ElementsAre("n3: does not have it"));
    EXPECT_THAT(texts(seen[3].details),
                ElementsAre("n1: does not have it", "n3: does not have it"));
  }
}

TEST_F(object_list_test, reads_nodes_that_know_no_pages) {
  for (const auto* name : {"a", "b", "c", "d", "e"})
    everywhere(name);
  nodes["n2"].knows_pages = false;
  ASSERT_TRUE(list(2).ok());
  EXPECT_THAT(names(), ElementsAre("a", "b", "c", "d", "e"));
  for (const auto& one : seen)
    EXPECT_THAT(one.details, IsEmpty()) << one.name;
  for (const auto& m : members)
    nodes[m.id].knows_pages = false;
  pages = 0;
  ASSERT_TRUE(list(2).ok());
  EXPECT_THAT(names(), ElementsAre("a", "b", "c", "d", "e"));
  EXPECT_EQ(pages, 1U);
}

TEST_F(object_list_test, waits_once_for_a_node_that_fell_silent) {
  for (const auto* name : {"a", "b", "c", "d", "e", "f"})
    everywhere(name);
  between_pages = [this] { nodes["n3"].silent = true; };
  const auto end = list(2);
  ASSERT_TRUE(end.ok());
  EXPECT_THAT(names(), ElementsAre("a", "b", "c", "d", "e", "f"));
  EXPECT_EQ(nodes["n3"].asked.size(), 2U);
  EXPECT_THAT(seen[1].details, IsEmpty());
  EXPECT_THAT(texts(seen[2].details), ElementsAre("n3: cannot be reached"));
  EXPECT_THAT(texts(end->details), ElementsAre("n3: cannot be reached"));
  for (const auto& m : members)
    nodes[m.id].silent = true;
  EXPECT_EQ(list(2).failure().code, errc::unavailable);
}

TEST_F(object_list_test, goes_round_in_no_circles) {
  for (const auto* name : {"a", "b", "c", "d"})
    everywhere(name);
  for (const auto* lie : {R"({"objects":[],"next":"b"})", R"({"objects":[],"next":"zzz"})",
                          R"({"objects":[{"name":"b","object":{}}],"next":"a"})",
                          R"({"objects":[{"name":"b","object":{}}],"next":"c"})"}) {
    nodes["n2"].instead = lie;
    const auto end = list(2);
    ASSERT_TRUE(end.ok()) << lie;
    EXPECT_THAT(names(), ElementsAre("a", "b", "c", "d")) << lie;
    EXPECT_THAT(texts(end->details), ElementsAre("n2: unexpected answer: expected objects"));
  }
  // The same page for ever: it has an end all the same.
  nodes["n2"].instead = R"({"objects":[{"name":"b","object":{}}],"next":"b"})";
  ASSERT_TRUE(list(2).ok());
  EXPECT_THAT(names(), ElementsAre("a", "b", "c", "d"));
}

TEST_F(object_list_test, ends_where_no_more_is_wanted) {
  for (const auto* name : {"a", "b", "c"})
    everywhere(name);
  for (const std::size_t at_once : {1U, 2U, 100U}) {
    EXPECT_EQ(list(at_once, "b")->next, "b") << at_once;
    EXPECT_THAT(names(), ElementsAre("a", "b"));
    EXPECT_EQ(list(at_once, "c")->next, "") << "nothing follows";
  }
}

TEST_F(object_list_test, shows_one_object_without_the_others) {
  everywhere("a", R"({"x":1})");
  nodes["n2"].objects["a"] = R"({"x":2})";
  nodes["n3"].objects.erase("a");
  const auto show = [this](const std::string& name) {
    target_outcomes said;
    for (const auto& m : members)
      said.push_back(answer(m.id, "/config/v1/endorsement-keys/" + name));
    return one_of_all(name, said);
  };
  const auto one = show("a");
  ASSERT_TRUE(one.ok());
  EXPECT_EQ(one->document, R"({"x":1})");
  EXPECT_THAT(texts(one->details), ElementsAre("n2: has another content", "n3: does not have it"));
  EXPECT_THAT(nodes["n1"].asked, ElementsAre("/config/v1/endorsement-keys/a"));
  EXPECT_EQ(show("b").failure().code, errc::not_found);
  EXPECT_EQ(show("b").failure().field, "name");
  nodes["n1"].silent = true;
  nodes["n2"].instead = "[]";
  EXPECT_EQ(show("a").failure().code, errc::not_found) << "n3 answers, and has none";
  nodes["n3"].silent = true;
  EXPECT_EQ(show("a").failure().code, errc::unavailable);
}

} // namespace custos::coordinator

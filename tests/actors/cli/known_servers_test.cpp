#include "adapters/files/files.hpp"
#include "cli/fallback/known_servers.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::cli {
namespace {

class known_servers_test : public testing::Test {
protected:
  std::map<std::string, std::string> answers{
      {"/api/custos/v1/coordinators", R"({"coordinators": [{"url": "https://n1:8443/"}]})"},
      {"/api/custos/v1/clusters",
       R"([{"id": "ta", "type": "trust-authority"}, {"id": "fleet", "type": "trusted"}])"},
      {"/api/custos/v1/clusters/ta/members", R"([{"id": "n1", "url": "https://n1"}])"}};

  result<known_servers> fetch() {
    return fetch_known_servers([this](const std::string& path) -> result<boost::json::value> {
      if (!answers.contains(path))
        return make_error(errc::not_found, path);
      return boost::json::parse(answers[path]);
    });
  }
};

TEST_F(known_servers_test, are_fetched_without_hosts_and_stored) {
  const known_servers expected{{"https://n1:8443"},
                               {{"ta", true, {{"n1", "https://n1"}}}, {"fleet", false, {}}}};
  EXPECT_TRUE(fetch().value() == expected);
  files::temporary_folder folder;
  ASSERT_TRUE(folder.make(testing::TempDir() + "custos-servers"));
  EXPECT_FALSE(read_known_servers(folder.path()).value().has_nodes());
  ASSERT_TRUE(write_known_servers(folder.path(), expected));
  EXPECT_TRUE(read_known_servers(folder.path()).value() == expected);
}

TEST_F(known_servers_test, have_no_coordinators_in_an_earlier_release) {
  answers.erase("/api/custos/v1/coordinators");
  EXPECT_TRUE(fetch().value().coordinators.empty());
  EXPECT_TRUE(fetch().value().has_nodes());
}

TEST_F(known_servers_test, never_include_an_address_without_tls) {
  answers["/api/custos/v1/coordinators"] = R"({"coordinators": [{"url": "http://127.0.0.1"}]})";
  EXPECT_FALSE(fetch());
}

TEST(node_urls, are_separated_by_commas_and_limited) {
  EXPECT_EQ(parse_node_urls("https://a, https://b:444/").value().nodes.at(1).url, "https://b:444");
  std::string many = "https://a";
  for (std::size_t i = 0; i < known_servers_max; ++i)
    many += ",https://a";
  for (const std::string& wrong :
       {std::string("a"), std::string("https://a,"), std::string("https://a/path"), many})
    EXPECT_EQ(parse_node_urls(wrong).failure().field, "--nodes");
}

} // namespace
} // namespace custos::cli

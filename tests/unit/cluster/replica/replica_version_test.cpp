#include "tests/unit/cluster/replica/world.hpp"

#include <gtest/gtest.h>

// Nodes of two releases in one cluster, and what their clocks say.
namespace custos::cluster::replica::test {

namespace {

config_command put_settings(const std::string& document) {
  config_command out;
  out.kind = object_kind::settings;
  out.name = std::string(settings_name);
  out.document = document;
  return out;
}

class replica_version : public testing::Test {
protected:
  [[nodiscard]] bool all_have(std::uint32_t version) {
    const auto running = w.running();
    return w.converged() && std::all_of(running.begin(), running.end(), [&](const auto& name) {
             return w.core(name).state().version() == version;
           });
  }
  /// Another release of the program in the place of the present one.
  void install(const std::string& name, std::uint32_t version_newest) {
    w.crash(name);
    w.at(name).version_newest = version_newest;
    w.start(name);
  }

  const std::string news = R"({"allow_unextended_banks":true})";
  world w;
};

} // namespace

TEST_F(replica_version, rises_when_the_last_member_is_upgraded) {
  w.found("n1");
  install("n1", 1);
  ASSERT_TRUE(w.join("n2", "n1"));
  install("n2", 1);
  ASSERT_TRUE(w.join("n3", "n1"));
  ASSERT_TRUE(w.wait_for([&] { return w.voters() == 3 && w.converged(); }));
  install("n1", 2);
  w.run_for(3000);
  EXPECT_TRUE(all_have(1)) << "n2 is of the first release";
  const auto refused = w.applied("n1", put_settings(news));
  ASSERT_FALSE(refused.ok()) << "n2 would refuse it, and differ from then on";
  EXPECT_EQ(refused.failure().code, errc::unsupported);
  EXPECT_EQ(refused.failure().field, "/allow_unextended_banks");
  EXPECT_TRUE(w.applied("n1", put_settings(R"({"token_life_s":7200})")).ok());
  install("n2", 2);
  EXPECT_TRUE(w.wait_for([&] { return all_have(2); }));
  EXPECT_TRUE(w.applied("n2", put_settings(news)).ok());
  EXPECT_TRUE(w.wait_for([&] { return w.converged(); }));
}

TEST_F(replica_version, waits_for_who_is_away) {
  w.found("n1");
  install("n1", 1);
  ASSERT_TRUE(w.join("n2", "n1"));
  ASSERT_TRUE(w.join("n3", "n1"));
  install("n3", 1);
  ASSERT_TRUE(w.wait_for([&] { return w.voters() == 3 && w.converged(); }));
  w.crash("n3");
  install("n1", 2);
  w.run_for(5000);
  EXPECT_TRUE(all_have(1)) << "n3 may come back as what it was";
  install("n3", 2);
  EXPECT_TRUE(w.wait_for([&] { return all_have(2); }));
  w.crash("n3");
  w.run_for(1000);
  EXPECT_TRUE(all_have(2)) << "it never falls";
}

TEST_F(replica_version, an_earlier_program_stops_before_it_differs) {
  w.grow(3);
  ASSERT_TRUE(w.wait_for([&] { return all_have(cluster_version_newest); }));
  install("n2", 1);
  ASSERT_TRUE(w.wait_for([&] { return w.at("n2").stopped.has_value(); }));
  EXPECT_NE(w.at("n2").stopped->message.find("install the release"), std::string::npos);
}

TEST_F(replica_version, a_member_that_was_cut_off_comes_back_without_an_election) {
  w.grow(3);
  ASSERT_TRUE(w.wait_for([&] { return all_have(cluster_version_newest); }));
  const auto leader = w.leader();
  const auto term = w.core(leader).core().term();
  w.isolate(leader == "n3" ? "n2" : "n3");
  w.run_for(4000);
  w.heal();
  w.run_for(4000);
  EXPECT_EQ(w.leader(), leader);
  EXPECT_EQ(w.core(leader).core().term(), term);
  EXPECT_TRUE(w.converged());
}

TEST_F(replica_version, members_tell_each_other_the_time) {
  w.grow(3);
  w.at("n2").clock_ahead_ms = 90'000;
  w.run_for(1000);
  for (const auto& [id, view] : w.core("n1").others()) {
    ASSERT_TRUE(view.clock_ahead_ms.has_value());
    EXPECT_NEAR(static_cast<double>(*view.clock_ahead_ms),
                view.member.info.name == "n2" ? 90'000 : 0, 20);
  }
}

} // namespace custos::cluster::replica::test

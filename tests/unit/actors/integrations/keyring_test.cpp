#include "actors/integrations/envelope.hpp"
#include "tests/modelled_agent.hpp"

#include <gtest/gtest.h>
#include <latch>
#include <thread>

namespace custos::integrations {
namespace {

class keyring_test : public testing::Test {
protected:
  test::modelled_agent agent;
  keyring keys{{"p", "g", "program", 10}, agent.call(), agent.clock()};

  std::string primary_key_after(std::int64_t seconds) {
    agent.time += seconds;
    return keys.seal({}, as_bytes("value"))->key_name;
  }
};

// The envelope was computed with Python's cryptography package, from the layout in the manual.
TEST_F(keyring_test, an_envelope_of_format_1_opens) {
  const auto sealed =
      *crypto::from_base64("AQADa2V5AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGpiSWgffkcWuhviYYJsSjxAOOcAs");
  const auto parts = parse_envelope(sealed);
  ASSERT_TRUE(parts);
  EXPECT_EQ(as_text(parts->key_ciphertext), "key");
  const auto value = open_envelope(*parts, agent.key, as_bytes("purpose"));
  ASSERT_TRUE(value);
  EXPECT_EQ(as_text(value->reveal_secret()), "value");
}

TEST_F(keyring_test, refuses_every_truncation_and_every_change_to_the_value) {
  const auto sealed = keys.seal({}, as_bytes("value"))->envelope;
  ASSERT_TRUE(keys.open({}, sealed));
  for (std::size_t size = 0; size < sealed.size(); ++size)
    EXPECT_FALSE(keys.open({}, byte_view(sealed).first(size))) << size;
  for (auto i = 3 + parse_envelope(sealed)->key_ciphertext.size(); i < sealed.size(); ++i) {
    auto changed = sealed;
    changed[i] ^= 1U;
    EXPECT_FALSE(keys.open({}, changed)) << i;
  }
}

TEST_F(keyring_test, a_refusal_applies_when_the_cache_expires) {
  const auto sealed = keys.seal({}, as_bytes("value"))->envelope;
  agent.refuses = true;
  agent.time += 9;
  EXPECT_TRUE(keys.open({}, sealed));
  agent.time += 1;
  EXPECT_FALSE(keys.open({}, sealed));
  EXPECT_FALSE(keys.seal({}, as_bytes("value")));
  agent.refuses = false;
  EXPECT_TRUE(keys.seal({}, as_bytes("value")));
  EXPECT_EQ(agent.calls["generate"], 1);
}

TEST_F(keyring_test, never_requests_a_shared_key_or_that_of_another_program) {
  const auto opens = [this](const char* context) {
    const auto ciphertext = agent.ciphertext_for(as_bytes(context));
    return static_cast<bool>(keys.open({}, *seal_envelope(ciphertext, agent.key, {}, {})));
  };
  EXPECT_TRUE(opens("program"));
  EXPECT_FALSE(opens("other"));
  agent.owner = owner_kind::shared;
  EXPECT_FALSE(opens("program"));
  EXPECT_EQ(agent.calls["decrypt"], 1);
}

TEST_F(keyring_test, concurrent_requests_share_a_call_only_if_there_is_a_cache) {
  const auto sealed = keys.seal({}, as_bytes("value"))->envelope;
  for (const auto& [cache_s, calls] : {std::pair(0, 8), std::pair(10, 1)}) {
    std::latch in_flight(calls);
    std::mutex one_at_a_time;
    const auto slow_agent = [&](const boost::json::object& request) {
      in_flight.arrive_and_wait();
      const std::lock_guard guard(one_at_a_time);
      return agent.call()(request);
    };
    keyring ring({"p", "g", "program", cache_s}, slow_agent, agent.clock());
    agent.calls.clear();
    std::vector<std::jthread> callers(8);
    for (auto& one : callers)
      one = std::jthread([&] { EXPECT_TRUE(ring.open({}, sealed)); });
    callers.clear();
    EXPECT_EQ(agent.calls["decrypt"], calls);
  }
}

TEST_F(keyring_test, follows_a_rotation_but_not_a_lagging_node) {
  const auto first = primary_key_after(0);
  agent.listed_key = "pk-2";
  EXPECT_EQ(primary_key_after(10), first);
  agent.sealing_key = "pk-2";
  const auto second = primary_key_after(1);
  EXPECT_NE(second, first);
  agent.listed_key = agent.sealing_key = "pk-1";
  EXPECT_EQ(primary_key_after(10), second);
  EXPECT_EQ(primary_key_after(rotation_settles_s), first) << "an administrator has gone back";
}

} // namespace
} // namespace custos::integrations

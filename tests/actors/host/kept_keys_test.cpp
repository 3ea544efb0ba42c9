#include "actors/host/keys/kept_keys_actor.hpp"

#include "adapters/crypto/crypto.hpp"
#include "messages/protocol/gateway/key_wire.hpp"
#include "tests/actors/deterministic.hpp"
#include "tests/actors/faulty_store.hpp"

#include <gmock/gmock.h>

namespace custos::host {

namespace {

using ::testing::HasSubstr;

constexpr std::int64_t day_s = 86400;

/// What the doubles of agent and TPM know.
struct surroundings {
  crypto::secret_ptr key = std::make_shared<const crypto::secret_bytes>(crypto::random_secret(32));
  std::int64_t now = 1'800'000'000;
  std::uint32_t days = 7;
  std::optional<error> node_fails;
  std::optional<error> not_opened;
  bool node_hangs = false;
  bool is_unsure = false;
  std::vector<caf::response_promise> unanswered;
  std::size_t uses_reported = 0;
  std::uint8_t boot = 1;
};

class node_double : public host_agent_api::base {
public:
  node_double(caf::actor_config& config, surroundings* around)
      : host_agent_api::base(config), around_(*around) {}
  void on_exit() override { around_.unanswered.clear(); }

  host_agent_api::behavior_type make_behavior() override {
    const auto none = [] { return to_caf(make_error(errc::internal, "not asked in these tests")); };
    return {[none](const apply_host_services&) -> caf::result<services_applied> { return none(); },
            [none](const clear_host_services&) -> caf::result<services_applied> { return none(); },
            [none](const get_host_status&) -> caf::result<host_status> { return none(); },
            [none](const attest_now&) -> caf::result<host_status> { return none(); },
            [none](const announce_boot&) -> caf::result<next_boot_answer> { return none(); },
            [this](const request_key&) { return decrypt(); },
            [this](const call_key_service& call) { return rewrap(call); },
            [](const tick&) {},
            [](const deferred_call&) {}};
  }

private:
  caf::result<key_ready> decrypt() {
    if (around_.node_hangs) {
      auto promise = make_response_promise<key_ready>();
      around_.unanswered.push_back(promise);
      return promise;
    }
    if (around_.node_fails)
      return to_caf(*around_.node_fails);
    return key_ready{around_.key, {}, around_.days, around_.is_unsure};
  }

  caf::result<key_service_answer> rewrap(const call_key_service& call) {
    if (around_.node_fails)
      return to_caf(*around_.node_fails);
    const auto item = gateway::decode_rewrap(call.body).value().items.at(0);
    around_.uses_reported += item.events.size();
    return key_service_answer{gateway::encode_rewrapped(
        {{custos::rewrapped_key{item.ciphertext, false, around_.not_opened}}, around_.days})};
  }

  surroundings& around_;
};

sealing_tpm_api::behavior_type sealing_double(sealing_tpm_api::pointer, surroundings* around) {
  return {[around](const seal_to_boot&) {
            return sealed_to_boot{{around->boot}, {1}, {1}, 1};
          },
          [around](const sealed_to_boot& sealed) -> caf::result<boot_secret> {
            if (sealed.public_area.at(0) != around->boot)
              return to_caf(make_error(errc::forbidden, "sealed to another boot"));
            return boot_secret{around->key};
          }};
}

class kept_keys_test : public custos::test::deterministic {
protected:
  kept_keys_test() { restart(); }

  /// The store stays.
  void restart(const std::string& shut_out = {}) {
    if (service)
      caf::anon_send_exit(service, caf::exit_reason::user_shutdown);
    const auto now = [this] { return around.now; };
    service = own(spawn_kept_keys_scheduled(system, {agent, tpm, store,
                                                     std::make_shared<attested_clock>(now, now),
                                                     [](auto&, auto&) {}, shut_out}));
    run();
  }

  void tell(std::string state, std::string why = {}, std::string check = {}) {
    host_status s;
    s.state = std::move(state);
    s.error = std::move(why);
    s.check = std::move(check);
    caf::anon_send(service, s);
    run();
  }

  void nodes_go() {
    around.node_fails = make_error(errc::unavailable, "no node answers");
    tell("failed", "no node answers");
  }
  void nodes_come() {
    around.node_fails.reset();
    tell("attested");
  }

  static request_key wanted(const char* context = "disk") {
    return {"root", 0, to_bytes("ciphertext"), to_bytes(context)};
  }
  /// Empty if it gives the key.
  std::string refusal(const char* context = "disk") {
    const auto given = ask<key_ready>(service, wanted(context));
    if (!given)
      return given.failure().message;
    EXPECT_TRUE(crypto::equal(given->key->reveal_secret(), around.key->reveal_secret()));
    return {};
  }

  surroundings around;
  std::shared_ptr<custos::test::faulty_store> store =
      std::make_shared<custos::test::faulty_store>();
  host_agent_api agent = own(system.spawn<node_double>(&around));
  sealing_tpm_api tpm = own(system.spawn(sealing_double, &around));
  kept_keys_api service;
};

TEST_F(kept_keys_test, a_kept_key_opens_after_a_restart_and_each_use_is_reported_once) {
  EXPECT_EQ(refusal(), "");
  restart();
  nodes_go();
  EXPECT_EQ(refusal(), "");
  EXPECT_EQ(refusal(), "");
  EXPECT_EQ(refusal("another context"), "no node answers");
  restart();
  nodes_come();
  advance(std::chrono::hours(1));
  EXPECT_EQ(around.uses_reported, 2U);
}

TEST_F(kept_keys_test, the_tpm_is_not_asked_before_a_node_was_tried) {
  EXPECT_EQ(refusal(), "");
  restart();
  around.node_fails = make_error(errc::unavailable, "not attested yet");
  tell("attesting");
  EXPECT_EQ(refusal(), "not attested yet");
}

TEST_F(kept_keys_test, a_node_that_hangs_is_waited_for_20_seconds) {
  nodes_come();
  EXPECT_EQ(refusal(), "");
  around.node_hangs = true;
  const auto given = post<key_ready>(service, wanted());
  advance(std::chrono::seconds(19));
  EXPECT_FALSE(given->has_value());
  advance(std::chrono::seconds(1));
  ASSERT_TRUE(given->has_value());
  EXPECT_TRUE((*given)->ok());
}

TEST_F(kept_keys_test, the_days_count_from_the_last_hour_in_which_a_node_agreed) {
  nodes_come();
  EXPECT_EQ(refusal(), "");
  around.now += 5 * day_s;
  advance(std::chrono::hours(1));
  nodes_go();
  around.now += 7 * day_s - 1;
  advance(std::chrono::hours(1));
  EXPECT_EQ(refusal(), "");
  around.now += 1;
  EXPECT_THAT(refusal(), HasSubstr("expired"));
}

TEST_F(kept_keys_test, a_node_without_its_key_servers_neither_renews_nor_ends_a_key) {
  nodes_come();
  EXPECT_EQ(refusal(), "");
  around.not_opened = make_error(errc::unavailable, "no key server answers");
  around.now += 5 * day_s;
  advance(std::chrono::hours(1));
  nodes_go();
  EXPECT_EQ(refusal(), "");
  around.now += 2 * day_s;
  EXPECT_THAT(refusal(), HasSubstr("expired"));
}

TEST_F(kept_keys_test, another_boot_neither_opens_a_key_nor_renews_it) {
  EXPECT_EQ(refusal(), "");
  around.boot = 2;
  around.now += 5 * day_s;
  restart();
  nodes_come();
  nodes_go();
  EXPECT_THAT(refusal(), HasSubstr("another boot"));
  around.boot = 1;
  around.now += 2 * day_s;
  EXPECT_THAT(refusal(), HasSubstr("expired"));
}

TEST_F(kept_keys_test, a_provider_that_allows_it_no_longer_ends_it_within_the_hour) {
  nodes_come();
  EXPECT_EQ(refusal(), "");
  around.days = 0;
  advance(std::chrono::hours(1));
  nodes_go();
  EXPECT_EQ(refusal(), "no node answers");
}

TEST_F(kept_keys_test, a_wrong_clock_or_an_overdue_crl_does_not_end_it) {
  EXPECT_EQ(refusal(), "");
  tell("failed", "the clock is wrong", "clock");
  host_status overdue;
  overdue.state = "failed";
  overdue.error = "no current CRL";
  overdue.check = "ek-not-trusted";
  overdue.cause = stated_cause{"crl-overdue"};
  caf::anon_send(service, overdue);
  run();
  restart();
  nodes_go();
  EXPECT_EQ(refusal(), "");
}

TEST_F(kept_keys_test, a_refusal_is_stored_as_soon_as_the_disk_takes_it) {
  EXPECT_EQ(refusal(), "");
  store->fail_writes = true;
  tell("failed", "the host is quarantined", "host-quarantined");
  store->fail_writes = false;
  advance(std::chrono::seconds(1));
  EXPECT_TRUE(store->scan("kept/")->empty());
}

TEST_F(kept_keys_test, the_refusal_of_one_key_has_the_others_checked_at_once) {
  EXPECT_EQ(refusal(), "");
  EXPECT_EQ(refusal("copy"), "");
  around.node_fails = make_error(errc::forbidden, "the key is revoked");
  around.node_fails->check = "key-revoked";
  EXPECT_EQ(refusal(), "the key is revoked");
  nodes_go();
  EXPECT_EQ(refusal("copy"), "no node answers");
}

TEST_F(kept_keys_test, a_quarantine_in_the_initramfs_ends_it_once) {
  EXPECT_EQ(refusal(), "");
  restart("this boot");
  nodes_go();
  EXPECT_EQ(refusal(), "no node answers");
  nodes_come();
  EXPECT_EQ(refusal(), "");
  restart("this boot");
  nodes_go();
  EXPECT_EQ(refusal(), "");
}

TEST_F(kept_keys_test, a_node_that_may_be_behind_neither_begins_nor_ends_it) {
  around.is_unsure = true;
  EXPECT_EQ(refusal("other"), "");
  around.is_unsure = false;
  EXPECT_EQ(refusal(), "");
  around.is_unsure = true;
  around.days = 0;
  EXPECT_EQ(refusal(), "");
  nodes_go();
  EXPECT_EQ(refusal(), "");
  EXPECT_EQ(refusal("other"), "no node answers");
}

TEST_F(kept_keys_test, a_refusal_ends_it_and_uses_are_still_reported) {
  EXPECT_EQ(refusal(), "");
  nodes_go();
  EXPECT_EQ(refusal(), "");
  tell("failed", "the host is quarantined", "host-quarantined");
  restart();
  nodes_go();
  EXPECT_EQ(refusal(), "no node answers");
  nodes_come();
  EXPECT_EQ(around.uses_reported, 1U);
}

} // namespace

} // namespace custos::host

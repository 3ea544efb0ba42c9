// The fast path beside the actor that it shares its gate with: what is served without a message,
// what is left to the actor, and that nothing of the gate is lost on the way.

#include "tests/actors/keyprovider/fixture.hpp"

#include <gmock/gmock.h>

namespace custos::keyprovider {
namespace {

using testing::HasSubstr;

class key_fast_path_test : public key_provider_fixture {
protected:
  key_fast_path_test() { vault().mode = primary_key_mode::local; }

  using outcome = std::optional<result<key_released>>;
  /// What the fast path does by itself; empty: it leaves the call to the actor.
  outcome served_inline(const generate_key& call) {
    outcome out;
    const bool served =
        fast_path->generate(call, [&out](result<key_released> r) { out = std::move(r); });
    EXPECT_EQ(served, out.has_value());
    return out;
  }
  outcome served_inline(const decrypt_key& call) {
    outcome out;
    const bool served =
        fast_path->decrypt(call, [&out](result<key_released> r) { out = std::move(r); });
    EXPECT_EQ(served, out.has_value());
    return out;
  }
  decrypt_key decrypt_call(bytes ciphertext) {
    return {caller(), "vault", std::move(ciphertext), to_bytes("ctx")};
  }
  /// The actor's first call brings the primary key into memory.
  void warm_up() {
    begin();
    const auto made = generate();
    ASSERT_TRUE(made) << made.failure().message;
  }
  /// Served inline, and refused, for `check`.
  void expect_refused(const outcome& got, std::string_view check) {
    ASSERT_TRUE(got.has_value()) << "it was left to the actor";
    ASSERT_FALSE(*got);
    EXPECT_EQ(got->failure().check, check);
    EXPECT_EQ(last_record().outcome, to_string(got->failure().code));
    EXPECT_THAT(last_record().detail, HasSubstr(check));
  }
};

TEST_F(key_fast_path_test, serves_what_needs_nobody) {
  begin();
  EXPECT_FALSE(served_inline(generate_call())) << "no primary key is in memory";
  EXPECT_TRUE(audit->records.empty());
  ASSERT_TRUE(generate());
  const auto actors = audit->records.size();
  const auto made = served_inline(generate_call());
  ASSERT_TRUE(made && *made);
  EXPECT_EQ(last_record().action, "key.generate");
  EXPECT_EQ(last_record().outcome, "ok");
  EXPECT_EQ(last_record().actor, "host-7");
  EXPECT_EQ(last_record().object, "vault");
  EXPECT_EQ(last_record().remote, "192.0.2.7:40000");
  EXPECT_THAT(last_record().detail, HasSubstr("primary-key=pk-1"));
  EXPECT_THAT(last_record().detail, HasSubstr("bytes=32"));
  const auto opened = served_inline(decrypt_call((*made)->ciphertext));
  ASSERT_TRUE(opened && *opened);
  EXPECT_EQ(last_record().action, "key.decrypt");
  EXPECT_TRUE(crypto::equal(key_of(**made).reveal_secret(), key_of(**opened).reveal_secret()));
  EXPECT_EQ(audit->records.size(), actors + 2) << "one record for each call";
  EXPECT_EQ(fast_path_records, 2);
  // The actor opens what the fast path made, and counts are kept together.
  ASSERT_TRUE(decrypt((*made)->ciphertext));
  ASSERT_EQ(uses->of("vault").size(), 1U);
  EXPECT_EQ(uses->of("vault").front().decrypts, 2U);
  EXPECT_EQ(server->get_key_calls, 1U);
}

TEST_F(key_fast_path_test, releases_and_records_a_key_as_the_actor_does) {
  vault().limits.days_without_node = 7;
  begin();
  const auto made = generate();
  ASSERT_TRUE(made);
  const auto by_actor = decrypt(made->ciphertext);
  const auto actors_record = last_record();
  const auto by_fast_path = served_inline(decrypt_call(made->ciphertext));
  ASSERT_TRUE(by_actor && by_fast_path && *by_fast_path);
  EXPECT_EQ(fast_path_records, 1);
  EXPECT_EQ(last_record().outcome, actors_record.outcome);
  EXPECT_EQ(last_record().detail, actors_record.detail);
  EXPECT_EQ(by_actor->days_without_node, 7U);
  EXPECT_EQ((*by_fast_path)->days_without_node, 7U);
}

TEST_F(key_fast_path_test, no_key_leaves_that_is_not_on_record) {
  warm_up();
  audit->fail = true;
  const auto refused = served_inline(generate_call());
  ASSERT_TRUE(refused.has_value());
  ASSERT_FALSE(*refused);
  EXPECT_EQ(refused->failure().code, errc::unavailable);
  EXPECT_TRUE(refused->failure().retry_after_s.has_value());
  audit->fail = false;
  const auto made = served_inline(generate_call());
  EXPECT_TRUE(made && *made);
}

TEST_F(key_fast_path_test, asks_every_step_of_the_gate) {
  warm_up();
  auto call = generate_call();
  call.caller.token = "forged";
  expect_refused(served_inline(call), "gate-token");
  EXPECT_EQ(last_record().actor, "anonymous");
  call = generate_call();
  call.caller.tls_client_spki = crypto::generate_p256()->spki_der();
  expect_refused(served_inline(call), "gate-binding");
  EXPECT_EQ(last_record().actor, "anonymous") << "whoever has a token need not be its host";
  EXPECT_NE(last_record().detail.find("host-7"), std::string::npos);
  call = generate_call();
  call.key_bytes = kek_bytes_max + 1;
  expect_refused(served_inline(call), "gate-request");
  auto opens = decrypt_call((*served_inline(generate_call()))->ciphertext);
  opens.caller.token.clear();
  expect_refused(served_inline(opens), "gate-token");
  facts.expires = start + 10;
  ++token_keys_generation; // what was remembered of the token is forgotten
  EXPECT_TRUE(*served_inline(generate_call()));
  now = start + 10;
  expect_refused(served_inline(generate_call()), "gate-token");
}

TEST_F(key_fast_path_test, other_calls_are_served_while_a_token_is_verified) {
  warm_up();
  ++token_keys_generation;
  outcome other;
  during_token_check = [&] { other = served_inline(generate_call()); };
  EXPECT_TRUE(*served_inline(generate_call()));
  EXPECT_TRUE(other && *other);
}

TEST_F(key_fast_path_test, a_token_is_verified_again_if_the_keys_change_meanwhile) {
  warm_up();
  ++token_keys_generation;
  during_token_check = [&] {
    ++token_keys_generation;
    facts.expires = start - 1;
  };
  expect_refused(served_inline(generate_call()), "gate-token");
}

TEST_F(key_fast_path_test, a_change_counts_at_once) {
  warm_up();
  ASSERT_TRUE(served_inline(generate_call()).has_value());
  config.hosts["host-7"].quarantined = true;
  publish();
  expect_refused(served_inline(generate_call()), "gate-host"); // The actor has not seen the change.
  const auto refused = generate();
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.failure().check, "gate-host");
  expect_refused(served_inline(generate_call()), "gate-host");
  config.hosts.clear();
  publish();
  EXPECT_TRUE(served_inline(generate_call()).value());
  config.key_providers.erase("vault");
  publish();
  EXPECT_FALSE(served_inline(generate_call()));
  EXPECT_FALSE(generate());
  EXPECT_FALSE(served_inline(generate_call())) << "its keys are not offered any more";
}

TEST_F(key_fast_path_test, another_connection_brings_its_own_keys) {
  warm_up();
  vault().servers = {{"kms-c", "c.example", 5696}};
  publish();
  advance(std::chrono::seconds(30)); // the actor looks around by itself
  EXPECT_FALSE(served_inline(generate_call()))
      << "the new servers were not asked for their key yet";
  ASSERT_TRUE(generate());
  EXPECT_TRUE(served_inline(generate_call()).has_value());
}

TEST_F(key_fast_path_test, counts_a_call_once_wherever_it_is_served) {
  vault().limits = {1, 3};
  warm_up();
  EXPECT_TRUE(*served_inline(generate_call()));
  EXPECT_TRUE(*served_inline(generate_call()));
  expect_refused(served_inline(generate_call()), "gate-rate");
  EXPECT_EQ(generate().failure().check, "gate-rate");
  now += 1;
  EXPECT_TRUE(*served_inline(generate_call()));
}

TEST_F(key_fast_path_test, uses_a_key_as_long_and_for_what_the_key_server_lets_it) {
  vault().cache.primary_key_age_s = 60;
  warm_up();
  const auto made = served_inline(generate_call());
  ASSERT_TRUE(made && *made);
  now += 60;
  EXPECT_TRUE(served_inline(generate_call()).has_value());
  now += 1;
  EXPECT_FALSE(served_inline(generate_call())) << "it has to be asked for again";
  EXPECT_FALSE(served_inline(decrypt_call((*made)->ciphertext)));
  server->keys["pk-1"].state = "Deactivated";
  EXPECT_FALSE(generate());
  EXPECT_FALSE(served_inline(generate_call())) << "the actor says why";
  EXPECT_TRUE(*served_inline(decrypt_call((*made)->ciphertext))) << "it may still open";
}

TEST_F(key_fast_path_test, leaves_remote_providers_to_the_actor) {
  warm_up();
  const auto made = served_inline(generate_call());
  ASSERT_TRUE(made && *made);
  vault().mode = primary_key_mode::remote;
  publish();
  ASSERT_TRUE(generate());
  EXPECT_FALSE(served_inline(generate_call()));
  const auto refused = served_inline(decrypt_call((*made)->ciphertext));
  ASSERT_TRUE(refused.has_value()) << "the key is still in memory";
  EXPECT_EQ(refused->failure().code, errc::unsupported);
  vault().mode = primary_key_mode::automatic;
  publish();
  const auto remote = generate();
  ASSERT_TRUE(remote);
  EXPECT_EQ(algorithm_of(*remote), 2U);
  EXPECT_FALSE(served_inline(generate_call())) << "the server encrypts";
  EXPECT_FALSE(served_inline(decrypt_call(remote->ciphertext)));
}

TEST_F(key_fast_path_test, automatic_is_here_where_the_server_cannot_encrypt) {
  vault().mode = primary_key_mode::automatic;
  server->can.operations.clear();
  warm_up();
  const auto made = served_inline(generate_call());
  ASSERT_TRUE(made && *made);
  EXPECT_EQ(algorithm_of(**made), 1U);
  now += key_provider_limits{}.capabilities_age_s_max + 1;
  EXPECT_FALSE(served_inline(generate_call())) << "the server may have learned it";
}

TEST_F(key_fast_path_test, judges_ciphertexts_as_the_actor_does) {
  warm_up();
  const auto made = served_inline(generate_call());
  ASSERT_TRUE(made && *made);
  auto call = decrypt_call((*made)->ciphertext);
  call.context = to_bytes("another");
  const auto other = served_inline(call);
  ASSERT_TRUE(other.has_value());
  EXPECT_EQ(other->failure().field, "context");
  EXPECT_EQ(last_record().outcome, to_string(errc::crypto_failure));
  call = decrypt_call((*made)->ciphertext);
  call.ciphertext.back() ^= 1U;
  const auto forged = served_inline(call);
  ASSERT_TRUE(forged.has_value());
  EXPECT_EQ(forged->failure().message, does_not_decrypt().message);
  call.ciphertext.pop_back();
  EXPECT_FALSE(served_inline(call)) << "what cannot be read is told by the actor, behind the gate";
}

TEST_F(key_fast_path_test, is_closed_when_the_actor_has_ended) {
  warm_up();
  ASSERT_TRUE(served_inline(generate_call()).has_value());
  caf::anon_send_exit(service, caf::exit_reason::user_shutdown);
  run();
  EXPECT_FALSE(served_inline(generate_call()));
}

} // namespace
} // namespace custos::keyprovider

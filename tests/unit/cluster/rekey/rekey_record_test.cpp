#include "cluster/rekey/rekey_record.hpp"

#include "adapters/crypto/succession.hpp"
#include "cluster/config/common_version.hpp"
#include "cluster/config/state_image.hpp"

#include <gtest/gtest.h>

namespace custos::cluster {
namespace {

class rekey_record_test : public testing::Test {
protected:
  rekey_record_test() {
    config.principals["admin"] = {"admin", role::administrator};
    config.data_keys[order.data_key] = {order.data_key, 7, {}};
  }
  [[nodiscard]] result<rekey_record> make() const {
    return make_rekey_record(keys, seals, config, order, 1);
  }

  cluster_keys keys = generate_cluster_keys("prod", "https://n1").value();
  sealer seals{first_data_key_ring()};
  config_snapshot config;
  protocol::rekey_order order{
      1, text_of(seals.current()), {{"admin", crypto::generate_p256()->public_pem()}}, {}, {}};
};

TEST_F(rekey_record_test, every_key_changes_and_the_links_stay_bounded) {
  const auto first = keys;
  for (; order.number <= 8; ++order.number) {
    config.rekeys[rekey_record_name] = make().value();
    const auto next = newer_keys(keys, seals, config).value().value();
    EXPECT_FALSE(next.ca_key.same_public(keys.ca_key));
    EXPECT_FALSE(next.ak_ca_key.same_public(keys.ak_ca_key));
    EXPECT_NE(next.token_kid, keys.token_kid);
    EXPECT_FALSE(
        crypto::equal(next.challenge_key->reveal_secret(), keys.challenge_key->reveal_secret()));
    EXPECT_TRUE(crypto::equal(next.first_challenge_key->reveal_secret(),
                              first.challenge_key->reveal_secret()));
    const auto reached = crypto::follow_links({first.ca_certificate}, next.ca_links).front();
    EXPECT_EQ(crypto::rekey_number(reached), order.number <= 6 ? order.number : 0);
    EXPECT_FALSE(newer_keys(keys, sealer(first_data_key_ring()), config));
    keys = next;
    EXPECT_FALSE(newer_keys(keys, seals, config).value());
  }
}

TEST_F(rekey_record_test, a_wrong_order_is_refused) {
  order.grantees.front().name = "stranger";
  EXPECT_EQ(make().failure().field, "/grantees");
  order.data_key = "00000000";
  EXPECT_EQ(make().failure().code, errc::unavailable);
  order.number = 2;
  EXPECT_EQ(make().failure().field, "/number");
}

TEST_F(rekey_record_test, it_needs_version_11_and_survives_a_snapshot) {
  const auto record = make().value();
  EXPECT_FALSE(check_common_version(record, 10));
  const auto raised = config_state().apply(raise_to(11)).value().next;
  const auto stored = raised.apply(rekey_command(record, *raised.snapshot())).value().next;
  const auto loaded = decode_state(encode_state(stored)).value().snapshot();
  EXPECT_EQ(write_object(*loaded->latest_rekey()), write_object(record));
}

} // namespace
} // namespace custos::cluster

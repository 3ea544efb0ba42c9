#include "actors/coordinator/documents/key_holders.hpp"

#include "actors/keyprovider/ownership.hpp"
#include "cluster/config_codec.hpp"

#include <array>
#include <boost/json.hpp>
#include <gmock/gmock.h>
#include <random>
#include <set>

namespace custos::coordinator {

namespace {

namespace bj = boost::json;

/// Four TPMs with their documents, judged by the nodes' own codec and check.
class key_holders_test : public testing::Test {
protected:
  static constexpr std::size_t tpms = 4;

  key_holders_test() {
    config.version.number = cluster_version_owners;
    provider.owners.new_keys = "host";
  }
  static owner_id id_of(std::size_t tpm) {
    return tpm_id(bytes(32, static_cast<std::uint8_t>(tpm)));
  }
  keyprovider::key_user user(std::size_t tpm) const { return {config, provider, host, id_of(tpm)}; }
  void store(std::size_t tpm) {
    const auto name = to_hex(id_of(tpm));
    const auto read =
        cluster::read_object(object_kind::key_holder, name, bj::serialize(documents.at(tpm)));
    ASSERT_TRUE(read.ok()) << read.failure().message;
    config.key_holders.set(name, std::make_shared<const key_holder>(std::get<key_holder>(*read)));
  }
  std::set<std::size_t> openers(const key_owner& owner) const {
    std::set<std::size_t> out;
    for (std::size_t tpm = 0; tpm < tpms; ++tpm)
      if (keyprovider::check_owner(user(tpm), owner, {}))
        out.insert(tpm);
    return out;
  }

  config_snapshot config;
  key_provider provider;
  const std::string host = "web-1";
  std::array<bj::object, tpms> documents;
};

} // namespace

TEST_F(key_holders_test, random_hand_overs_give_exactly_the_keys_that_exist) {
  std::mt19937 random(41); // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must be repeatable
  std::vector<std::pair<key_owner, std::set<std::size_t>>> keys;
  for (int step = 0; step < 60; ++step) {
    const auto from = random() % tpms;
    const auto to = (from + 1 + random() % (tpms - 1)) % tpms;
    const bool move = random() % 2 == 0;
    keys.emplace_back(keyprovider::owner_for_new_key(user(from), {})->value(), std::set{from});
    const auto given = *keys_held_by({owner_kind::host, id_of(from)}, documents.at(from));
    ASSERT_TRUE(receive_keys(documents.at(to), given));
    store(to);
    finish_giving(documents.at(from), given, move);
    store(from);
    for (auto& [owner, expected] : keys) {
      if (expected.contains(from))
        expected.insert(to);
      if (move)
        expected.erase(from);
      ASSERT_EQ(openers(owner), expected) << "step " << step << ", " << to_string(owner);
    }
  }
}

TEST_F(key_holders_test, a_generation_that_a_restore_lost_can_be_given) {
  const key_owner lost{owner_kind::host, id_of(0), 3};
  ASSERT_TRUE(receive_keys(documents[1], *keys_held_by(lost, {})));
  store(1);
  EXPECT_THAT(openers(lost), testing::ElementsAre(0, 1));
}

TEST_F(key_holders_test, too_many_owners_are_refused) {
  EXPECT_EQ(keys_held_by({owner_kind::host, id_of(0), UINT16_MAX}, {}).failure().code,
            errc::too_large);
  ASSERT_TRUE(receive_keys(documents[2], *keys_held_by({owner_kind::host, id_of(0), 1023}, {})));
  EXPECT_EQ(
      receive_keys(documents[2], *keys_held_by({owner_kind::host, id_of(1)}, {})).failure().code,
      errc::too_large);
}

} // namespace custos::coordinator

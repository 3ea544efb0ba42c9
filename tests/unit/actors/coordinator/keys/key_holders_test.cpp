#include "actors/coordinator/keys/key_holders.hpp"

#include "actors/keyprovider/gate/ownership.hpp"
#include "messages/configuration/config_codec.hpp"

#include <array>
#include <gmock/gmock.h>
#include <random>
#include <set>

namespace custos::coordinator {

namespace {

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
    const auto read = cluster::read_object(object_kind::key_holder, name,
                                           cluster::write_object(documents.at(tpm)));
    ASSERT_TRUE(read.ok()) << read.failure().message;
    config.key_holders.set(name, std::make_shared<const key_holder>(std::get<key_holder>(*read)));
  }
  key_owner new_key(std::size_t tpm) const {
    return keyprovider::owner_for_new_key(user(tpm), {})->value();
  }
  void give(const key_giver& giver, std::size_t from, std::size_t to, handover_kind kind) {
    const auto given = *keys_to_give(giver, documents.at(from), kind);
    ASSERT_TRUE(receive_keys(documents.at(to), given.entries));
    store(to);
    finish_giving(documents.at(from), given, kind);
    store(from);
  }
  void undo(std::size_t from, std::size_t to) {
    const auto reversal = reversal_of(id_of(from), documents.at(to));
    ASSERT_TRUE(receive_keys(documents.at(from), reversal.regained));
    store(from);
    drop_keys(documents.at(to), reversal.dropped);
    store(to);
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
  std::array<key_holder, tpms> documents;
};

} // namespace

TEST_F(key_holders_test, random_hand_overs_give_exactly_the_keys_that_exist) {
  std::mt19937 random(41); // NOLINT(cert-msc51-cpp): the test must be repeatable
  std::vector<std::pair<key_owner, std::set<std::size_t>>> keys;
  for (int step = 0; step < 40; ++step) {
    const auto from = random() % tpms;
    const auto to = (from + 1 + random() % (tpms - 1)) % tpms;
    const auto kind = static_cast<handover_kind>(step % 10 == 9 ? 2 : random() % 2);
    keys.emplace_back(new_key(from), std::set{from});
    give({id_of(from)}, from, to, kind);
    for (auto& [owner, expected] : keys) {
      if (expected.contains(from))
        expected.insert(to);
      if (kind != handover_kind::copy)
        expected.erase(from);
      ASSERT_EQ(openers(owner), expected) << "step " << step << ", " << to_string(owner);
    }
  }
}

TEST_F(key_holders_test, undo_restores_the_state_before_whatever_the_history_is) {
  std::mt19937 random(42); // NOLINT(cert-msc51-cpp): the test must be repeatable
  std::vector<key_owner> keys;
  const auto all_openers = [&] {
    std::vector<std::set<std::size_t>> out;
    for (const auto& owner : keys)
      out.push_back(openers(owner));
    return out;
  };
  for (int step = 0; step < 30; ++step) {
    const auto from = random() % tpms;
    const auto to = (from + 1 + random() % (tpms - 1)) % tpms;
    keys.push_back(new_key(from));
    undo(from, to); // An undo covers all hand-overs between the two.
    const auto before = all_openers();
    give({id_of(from)}, from, to, static_cast<handover_kind>(random() % 2));
    undo(from, to);
    ASSERT_EQ(all_openers(), before) << "step " << step;
    give({id_of(from)}, from, to, static_cast<handover_kind>(random() % 2));
  }
}

TEST_F(key_holders_test, a_generation_that_a_restore_lost_can_be_given) {
  give({id_of(0), 100}, 0, 1, handover_kind::copy);
  EXPECT_THAT(openers({owner_kind::host, id_of(0), 100}), testing::ElementsAre(0, 1));
  give({id_of(2)}, 2, 3, handover_kind::new_tpm);
  EXPECT_THAT(openers({owner_kind::host, id_of(2), 3}), testing::ElementsAre(3));
}

TEST_F(key_holders_test, a_named_owner_is_given_even_after_it_was_moved) {
  const auto key = new_key(0);
  give({id_of(0)}, 0, 1, handover_kind::move);
  give({id_of(0), key.generation}, 0, 2, handover_kind::copy);
  EXPECT_THAT(openers(key), testing::ElementsAre(1, 2));
}

TEST_F(key_holders_test, a_restored_site_gives_the_generations_that_the_host_reports) {
  const auto last_with = [](std::set<std::uint16_t> reported) {
    const key_giver giver{
        .tpm = id_of(0), .is_site_restored = true, .reported = std::move(reported)};
    return keys_to_give(giver, {}, handover_kind::move).value().last_generation;
  };
  EXPECT_GE(last_with({0, 36}), 36);
  EXPECT_EQ(last_with({36, UINT16_MAX}), last_with({36}));
}

TEST_F(key_holders_test, too_many_owners_are_refused) {
  const auto keys_of = [](std::size_t tpm, std::uint16_t generation) {
    return keys_to_give({id_of(tpm), generation}, {}, handover_kind::copy);
  };
  EXPECT_EQ(keys_of(0, UINT16_MAX).failure().code, errc::too_large);
  ASSERT_TRUE(receive_keys(documents[2], keys_of(0, 1023)->entries));
  EXPECT_EQ(receive_keys(documents[2], keys_of(1, 0)->entries).failure().code, errc::too_large);
}

} // namespace custos::coordinator

#include "actors/attestation/tpms/listed_keys.hpp"
#include "actors/attestation/tpms/trust_index.hpp"

#include <gtest/gtest.h>
#include <random>

namespace custos::attestation {
namespace {

crypto::sha256_digest digest_of_tpm(std::size_t number) {
  return crypto::sha256(as_bytes(std::to_string(number)));
}

void list_key(listed_keys::key_index& in, const std::string& name, std::size_t tpm,
              std::optional<bytes> certificate = {}) {
  in.set(name, std::make_shared<endorsement_key>(endorsement_key{
                   name, to_bytes(byte_view(digest_of_tpm(tpm))), std::move(certificate)}));
}

TEST(listed_keys, agree_with_the_configuration_after_any_changes) {
  constexpr std::size_t names = 3000;
  constexpr std::size_t tpms = 4000;
  std::minstd_rand random(1); // NOLINT(cert-msc51-cpp): the test must be repeatable
  listed_keys::key_index keys;
  auto index = std::make_unique<listed_keys>(keys, nullptr);
  for (int round = 0; round < 40; ++round) {
    for (auto changes = round % 2 == 0 ? 1 : random() % 1000; changes > 0; --changes) {
      const auto name = "ek-" + std::to_string(random() % names);
      if (random() % 3 == 0)
        keys.erase(name);
      else
        list_key(keys, name, random() % tpms);
    }
    index = std::make_unique<listed_keys>(keys, index.get());
    std::map<bytes, std::string> expected;
    for (const auto& [name, key] : keys)
      if (auto& first = expected[key.spki_sha256]; first.empty() || name < first)
        first = name;
    for (std::size_t tpm = 0; tpm < tpms; ++tpm) {
      const auto* const found = index->find(digest_of_tpm(tpm));
      ASSERT_EQ(found == nullptr ? "" : found->name,
                expected[to_bytes(byte_view(digest_of_tpm(tpm)))]);
    }
  }
}

TEST(listed_keys, read_only_one_shard_for_a_new_key) {
  listed_keys::key_index keys;
  for (std::size_t i = 0; i < 10000; ++i)
    list_key(keys, "ek-" + std::to_string(i), i);
  const listed_keys before(keys, nullptr);
  list_key(keys, "new", 10000);
  const listed_keys after(keys, &before);
  EXPECT_LT(after.keys_read(), 50U);
  EXPECT_NE(after.find(digest_of_tpm(10000)), nullptr);
  EXPECT_EQ(before.find(digest_of_tpm(10000)), nullptr);
}

TEST(listed_keys, prefer_the_name_that_has_a_certificate) {
  listed_keys::key_index keys;
  list_key(keys, "a", 1);
  list_key(keys, "b", 1, bytes{1});
  list_key(keys, "c", 1);
  EXPECT_EQ(listed_keys(keys, nullptr).find(digest_of_tpm(1))->name, "b");
}

TEST(trust_conditions, change_with_everything_but_the_listing_of_other_keys) {
  config_snapshot config;
  auto index = std::make_unique<trust_index>(config);
  const auto changes = [&](const std::function<void()>& change) {
    const auto before = index->conditions_for(digest_of_tpm(1));
    change();
    index = std::make_unique<trust_index>(config, index.get());
    return index->conditions_for(digest_of_tpm(1)) != before;
  };
  EXPECT_FALSE(changes([&] { list_key(config.endorsement_keys, "other", 2); }));
  EXPECT_TRUE(changes([&] { list_key(config.endorsement_keys, "own", 1); }));
  EXPECT_TRUE(changes([&] { list_key(config.endorsement_keys, "own", 1, bytes{1}); }));
  EXPECT_TRUE(changes([&] { config.endorsement_keys.erase("own"); }));
  EXPECT_TRUE(changes([&] { config.denials["stolen"].model = "x"; }));
  EXPECT_TRUE(changes([&] { config.tpm_cas["maker"].name = "maker"; }));
  EXPECT_TRUE(changes([&] { config.settings.require_crls = true; }));
}

} // namespace
} // namespace custos::attestation

#include "actors/attestation/boot/machine_identity.hpp"

#include "actors/attestation/boot/shared_settings.hpp"
#include "tests/unit/test_data.hpp"

#include <gtest/gtest.h>

namespace custos::attestation::machine_identity_tests {
namespace {

constexpr auto bank = crypto::hash_alg::sha256;

TEST(machine_identity, the_tolerated_event_is_the_generation_id_of_a_real_boot) {
  const auto file = custos::test::read_data("attestation/machines/generation-ids/first.bin");
  const auto log = eventlog::parse(file);
  ASSERT_TRUE(log);
  // QEMU's file has the ID in little-endian form behind 40 zeros, and fills a page.
  bytes page(4096);
  std::ranges::copy(*crypto::from_hex("000557c0000000408000000000000101"), page.begin() + 40);
  const auto* const event = generation_id_event(*log, bank);
  ASSERT_NE(event, nullptr);
  EXPECT_EQ(to_bytes(log->digest(*event, bank)), crypto::digest(bank, {page}));
}

TEST(machine_identity, only_the_settings_of_earlier_releases_include_the_generation_id) {
  const auto one = custos::test::read_data("attestation/machines/generation-ids/first.bin");
  const auto other = custos::test::read_data("attestation/machines/generation-ids/second.bin");
  const auto a = eventlog::parse(one);
  const auto b = eventlog::parse(other);
  ASSERT_TRUE(a && b);
  const base_image image;
  EXPECT_EQ(shared_settings_digest(image, *a, bank, 1), shared_settings_digest(image, *b, bank, 1));
  EXPECT_NE(earlier_settings_digest(image, *a, bank, 1),
            earlier_settings_digest(image, *b, bank, 1));
}

} // namespace
} // namespace custos::attestation::machine_identity_tests

#include "actors/attestation/ima/ima_receipt.hpp"

#include "tests/unit/test_data.hpp"

#include <gtest/gtest.h>

namespace custos::attestation {
namespace {

using crypto::hash_alg;

const bytes key(32, 0x11);
constexpr std::uint32_t restarts = 3;

ima_state some_state() {
  ima_state s;
  s.ak_name = bytes(34, 0x0B);
  s.reset_count = 0xF0000007;
  s.policy.fill(0x22);
  s.entries = 1'000'000;
  s.violations = 4;
  s.first_violation = 77;
  s.elsewhere = 5;
  for (const auto alg : {hash_alg::sha1, hash_alg::sha256, hash_alg::sha384, hash_alg::sha512})
    for (const auto form : {ima::extend_form::native, ima::extend_form::padded_sha1}) {
      s.aggregates.push_back({.alg = alg, .form = form});
      std::fill_n(s.aggregates.back().value.begin(), crypto::digest_size(alg), std::uint8_t{0x33});
    }
  return s;
}

TEST(ima_receipt, gives_the_state_back) {
  const auto s = some_state();
  const auto text = make_ima_receipt(key, s, restarts);
  EXPECT_LE(text.size(), 1024U) << "it fits into one header field, and into the store";
  const auto read = read_ima_receipt(key, text, restarts);
  ASSERT_TRUE(read);
  EXPECT_EQ(read->ak_name, s.ak_name);
  EXPECT_EQ(read->reset_count, s.reset_count);
  EXPECT_EQ(read->policy, s.policy);
  EXPECT_EQ(read->entries, s.entries);
  EXPECT_EQ(read->violations, s.violations);
  EXPECT_EQ(read->first_violation, s.first_violation);
  EXPECT_EQ(read->elsewhere, s.elsewhere);
  ASSERT_EQ(read->aggregates.size(), s.aggregates.size());
  for (std::size_t i = 0; i < s.aggregates.size(); ++i) {
    EXPECT_EQ(read->aggregates[i].alg, s.aggregates[i].alg);
    EXPECT_EQ(read->aggregates[i].form, s.aggregates[i].form);
    EXPECT_EQ(read->aggregates[i].value, s.aggregates[i].value);
  }
}

TEST(ima_receipt, counts_in_its_cluster_and_for_one_run_of_the_tpm) {
  const auto text = make_ima_receipt(key, some_state(), restarts);
  EXPECT_FALSE(read_ima_receipt(bytes(32, 0x12), text, restarts));
  EXPECT_FALSE(read_ima_receipt(key, text, restarts + 1)) << "the TPM slept: its PCRs may be new";
}

TEST(ima_receipt, cannot_be_changed) {
  const auto text = make_ima_receipt(key, some_state(), restarts);
  const auto raw = crypto::from_base64url(text);
  ASSERT_TRUE(raw);
  for (std::size_t bit = 0; bit < 8 * raw->size(); ++bit) {
    auto changed = *raw;
    changed[bit / 8] ^= static_cast<std::uint8_t>(1U << (bit % 8));
    EXPECT_FALSE(read_ima_receipt(key, crypto::base64url(changed), restarts)) << bit;
  }
  for (std::size_t n = 0; n < raw->size(); ++n)
    EXPECT_FALSE(read_ima_receipt(key, crypto::base64url(byte_view(*raw).first(n)), restarts)) << n;
  for (const auto* other : {"", "?", "AAAA"})
    EXPECT_FALSE(read_ima_receipt(key, other, restarts));
  EXPECT_FALSE(read_ima_receipt(key, std::string(1U << 20U, 'A'), restarts));
}

} // namespace
} // namespace custos::attestation

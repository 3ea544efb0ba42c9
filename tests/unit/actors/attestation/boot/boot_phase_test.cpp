#include "actors/attestation/boot/boot_phase.hpp"

#include <gtest/gtest.h>

namespace custos::attestation {
namespace {

bytes pcr_after(crypto::hash_alg alg, std::initializer_list<std::string_view> words) {
  bytes value(crypto::digest(alg, {}).size());
  for (const auto word : words)
    value = crypto::digest(alg, {value, crypto::digest(alg, {as_bytes(word)})});
  return value;
}

quoted_bank bank_with(crypto::hash_alg alg, const bytes& value) {
  quoted_bank out{alg, 1U << phase_pcr, {}};
  out.values[phase_pcr] = value;
  return out;
}

TEST(boot_phase, is_the_first_word_alone) {
  const auto is_after = [](std::initializer_list<std::string_view> words) {
    const auto value = pcr_after(crypto::hash_alg::sha256, words);
    return is_in_initramfs(std::array{bank_with(crypto::hash_alg::sha256, value)});
  };
  EXPECT_TRUE(is_after({enter_initramfs_word}));
  EXPECT_FALSE(is_after({}));
  EXPECT_FALSE(is_after({enter_initramfs_word, leave_initramfs_word}));
  EXPECT_FALSE(is_after({leave_initramfs_word, enter_initramfs_word}));
}

TEST(boot_phase, takes_every_bank_and_only_what_is_quoted) {
  const auto entered = pcr_after(crypto::hash_alg::sha384, {enter_initramfs_word});
  const auto left =
      pcr_after(crypto::hash_alg::sha256, {enter_initramfs_word, leave_initramfs_word});
  std::array banks{bank_with(crypto::hash_alg::sha384, entered),
                   bank_with(crypto::hash_alg::sha256, left)};
  EXPECT_FALSE(is_in_initramfs(banks));
  banks[1].mask = 1;
  EXPECT_FALSE(is_in_initramfs(banks)) << "the PCR that tells is left out of the quote";
  EXPECT_FALSE(is_in_initramfs({}));
}

} // namespace
} // namespace custos::attestation

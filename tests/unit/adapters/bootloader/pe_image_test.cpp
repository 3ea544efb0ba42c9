#include "adapters/bootloader/pe_image.hpp"

#include "tests/unit/adapters/bootloader/small_program.hpp"

#include <gtest/gtest.h>

namespace custos::bootloader {
namespace {

using namespace test;

bytes program() {
  return unsigned_program({{".text", "code"}, {".data", "data of a program"}});
}

pe_image read(const bytes& file) {
  auto out = read_pe_image(file);
  EXPECT_TRUE(out) << out.failure().message;
  return out ? *std::move(out) : pe_image();
}

errc refused(const bytes& file) {
  const auto out = read_pe_image(file);
  EXPECT_FALSE(out);
  return out ? errc::internal : out.failure().code;
}

TEST(pe_images, have_a_digest_of_all_but_checksum_and_signatures) {
  const auto file = program();
  const byte_view all(file);
  const auto expected = crypto::digest(
      crypto::hash_alg::sha256,
      {all.first(checksum_at), all.subspan(checksum_at + 4, certificate_entry_at - checksum_at - 4),
       all.subspan(certificate_entry_at + 8)});
  EXPECT_EQ(to_bytes(byte_view(read(file).digest)), expected);
  EXPECT_EQ(read(signed_program(file, {bytes(5, 1), bytes(16, 2)})).digest, read(file).digest);
  auto other = file;
  other.back() ^= 1U;
  EXPECT_NE(read(other).digest, read(file).digest);
}

TEST(pe_images, have_sections_without_their_padding) {
  const auto file = program();
  const auto sections = read_pe_sections(file);
  ASSERT_TRUE(sections) << sections.failure().message;
  ASSERT_EQ(sections->size(), 2U);
  EXPECT_EQ(sections->front().name, ".text");
  EXPECT_EQ(as_text(sections->front().content), "code");
  EXPECT_EQ(as_text(sections->back().content), "data of a program");
  EXPECT_EQ(sections->back().memory_bytes, sections->back().content.size());
}

TEST(pe_images, are_hashed_in_the_order_of_the_file) {
  auto file = program();
  constexpr std::size_t table = 64 + 24 + 112 + 128;
  std::swap_ranges(file.begin() + table, file.begin() + table + 40, file.begin() + table + 40);
  const byte_view all(file);
  EXPECT_EQ(to_bytes(byte_view(read(file).digest)),
            crypto::digest(crypto::hash_alg::sha256,
                           {all.first(checksum_at),
                            all.subspan(checksum_at + 4, certificate_entry_at - checksum_at - 4),
                            all.subspan(certificate_entry_at + 8)}));
}

TEST(pe_images, give_their_pkcs7_signatures) {
  const auto image = read(signed_program(program(), {bytes(5, 1), bytes(16, 2)}));
  EXPECT_EQ(image.signatures, (std::vector<bytes>{bytes(5, 1), bytes(16, 2)}));
  EXPECT_TRUE(read(signed_program(program(), {bytes(5, 1)}, 1)).signatures.empty());
  EXPECT_TRUE(read(program()).signatures.empty());
}

TEST(pe_images, are_refused_where_firmware_and_shim_differ) {
  auto file = program();
  file.resize(file.size() + 3);
  EXPECT_EQ(refused(file), errc::unsupported);
  file = signed_program(program(), {bytes(5, 1)});
  file.resize(file.size() + 8);
  EXPECT_EQ(refused(file), errc::malformed);
}

// Hashing each section first would mean a terabyte, and the test would not end.
TEST(pe_images, are_refused_before_overlapping_sections_are_hashed) {
  constexpr std::size_t table = 64 + 24 + 112 + 128;
  constexpr std::size_t sections = 0xFFFF;
  auto file = unsigned_program({});
  file.resize(std::size_t{16} << 20);
  put(file, 64 + 6, sections, 2);
  for (std::size_t i = 0; i < sections; ++i)
    put(file, table + 40 * i + 16, file.size(), 4);
  const auto image = read_pe_image(file);
  ASSERT_FALSE(image);
  EXPECT_EQ(image.failure().message, "not a UEFI program: its sections overlap");
}

TEST(pe_images, are_refused_when_cut_anywhere) {
  for (const auto& whole : {program(), signed_program(program(), {bytes(5, 1)})})
    for (std::size_t size = 0; size < whole.size(); ++size)
      refused({whole.begin(), whole.begin() + static_cast<std::ptrdiff_t>(size)});
}

// Whatever a length says, nothing beyond the file is read: sanitizers would tell.
TEST(pe_images, survive_wrong_lengths) {
  const auto whole = signed_program(program(), {bytes(5, 1)});
  for (std::size_t at = 0; at + 4 <= headers_bytes; ++at)
    for (const std::uint32_t value : {0U, 1U, 0x7FFFFFFFU, 0xFFFFFFFFU, 0xFFFFFFF0U}) {
      auto file = whole;
      put(file, at, value, 4);
      const auto image = read_pe_image(file);
      EXPECT_TRUE(!image || image->signatures.size() <= 1);
    }
}

} // namespace
} // namespace custos::bootloader

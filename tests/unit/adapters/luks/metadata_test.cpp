#include "adapters/luks/metadata.hpp"

#include <gtest/gtest.h>
#include <string>

namespace custos::luks {
namespace {

/// Returns the metadata of a volume after `luksFormat`, with one piece of its text replaced.
std::string luks_metadata(const std::string& from = "", const std::string& to = "") {
  std::string text = R"({
    "keyslots": {"1": {"area": {"offset": "290816", "size": "258048"}}},
    "tokens": {},
    "segments": {"0": {"type": "crypt", "offset": "16777216", "size": "dynamic", "iv_tweak": "0",
                       "encryption": "aes-xts-plain64", "sector_size": 512}},
    "digests": {"0": {"keyslots": ["1"], "segments": ["0"]}},
    "config": {"json_size": "12288", "keyslots_size": "16744448"}})";
  return text.replace(text.find(from), from.size(), to);
}

std::string with_luks_integrity(const std::string& type) {
  return luks_metadata("512", R"(512, "integrity": {"type": ")" + type + R"("})");
}

TEST(luks_layout, is_the_whole_segment_in_canonical_form) {
  const auto layout = read_data_layout(luks_metadata());
  ASSERT_TRUE(layout);
  EXPECT_EQ(layout->segment,
            R"({"encryption":"aes-xts-plain64","iv_tweak":"0",)"
            R"("offset":"16777216","sector_size":512,"size":"dynamic","type":"crypt"})");
}

TEST(luks_contents, has_only_the_slots_that_open_the_data) {
  const auto contents = read_header_contents(R"({
    "keyslots": {"1": {"kdf": {"type": "pbkdf2", "hash": "sha256", "iterations": 1000, "salt": "a"}},
                 "2": {"kdf": {"type": "pbkdf2", "hash": "sha256", "iterations": 1001, "salt": "b"}},
                 "3": {"kdf": {"type": "argon2id", "salt": "unbound"}}},
    "digests": {"0": {"keyslots": ["1", "2", "9", 3], "segments": ["0"]},
                "1": {"keyslots": ["3"], "segments": []}},
    "config": {"json_size": "12288"}})");
  ASSERT_TRUE(contents);
  EXPECT_EQ(contents->slots, (std::vector<key_slot>{{1, "a", true}, {2, "b", false}}));
}

TEST(luks_contents, counts_free_room_without_white_space) {
  EXPECT_EQ(read_header_contents(R"({ "config": { "json_size": "40" } })")->free_bytes, 10U);
  EXPECT_EQ(read_header_contents(R"({ "config": { "json_size": "10" } })")->free_bytes, 0U);
}

TEST(luks_layout, is_standard_for_usual_volumes) {
  for (const auto& metadata :
       {luks_metadata(), luks_metadata("aes-xts-plain64", "aes-cbc-essiv:sha256"),
        luks_metadata("aes-xts-plain64", "xchacha12,aes-adiantum-plain64"),
        luks_metadata(R"("tokens": {)", "\"tokens\": {\"0\": {\"type\": \"\xff\"}"),
        luks_metadata(R"("digests": {)", R"("digests": {"1": {"segments": []},)"),
        with_luks_integrity("hmac(sha256)")}) {
    const auto layout = read_data_layout(metadata);
    ASSERT_TRUE(layout) << metadata;
    EXPECT_TRUE(layout->is_standard) << metadata;
  }
}

TEST(luks_layout, is_not_standard_with_a_weak_cipher_or_shifted_ivs) {
  for (const auto& metadata :
       {luks_metadata("xts-plain64", "ecb"), luks_metadata("aes", "aes:4"),
        luks_metadata("aes-xts-plain64", "capi:ecb(arc4)-plain"),
        luks_metadata(R"("iv_tweak": "0")", R"("iv_tweak": "8")"), with_luks_integrity("crc32")}) {
    const auto layout = read_data_layout(metadata);
    ASSERT_TRUE(layout) << metadata;
    EXPECT_FALSE(layout->is_standard) << metadata;
  }
}

TEST(luks_layout, is_refused_unless_all_data_is_encrypted_with_one_key) {
  for (const auto& metadata :
       {luks_metadata("aes-xts-plain64", "cipher_null-ecb"),
        luks_metadata("aes-xts-plain64", "null"),
        luks_metadata("aes-xts-plain64", R"(capi:ecb(cipher\u005fnull)-plain)"),
        with_luks_integrity("hmac(sha256),ecb(cipher_null)"),
        luks_metadata(R"("crypt")", R"("linear")"),
        luks_metadata("512", R"(512, "flags": ["in-reencryption"])"),
        luks_metadata(R"("segments": {)", R"("segments": {"1": {},)"),
        luks_metadata(R"("digests": {)", R"("digests": {"1": {"segments": ["0"]},)"),
        luks_metadata(R"("config": {)",
                      R"("config": {"requirements": {"mandatory": ["online-reencrypt-v2"]},)"),
        std::string("[]")}) {
    const auto layout = read_data_layout(metadata);
    ASSERT_FALSE(layout) << metadata;
    EXPECT_EQ(layout.failure().code, errc::forbidden) << metadata;
  }
}

TEST(luks_extents, cover_both_copies_of_the_metadata_and_one_slot) {
  const auto parts = read_header_extents(luks_metadata(), 1);
  ASSERT_TRUE(parts);
  EXPECT_EQ(parts->metadata_bytes, 32768U);
  EXPECT_EQ(parts->slot_offset, 290816U);
  EXPECT_EQ(parts->slot_bytes, 258048U);
  EXPECT_EQ(parts->total_bytes, 16777216U);
}

TEST(luks_extents, are_refused_outside_the_header) {
  EXPECT_FALSE(read_header_extents(luks_metadata(), 2));
  for (const char* const offset : {"0", "16777216", "18446744073709551615", "-1", "1x", ""})
    EXPECT_FALSE(read_header_extents(luks_metadata("290816", offset), 1)) << offset;
}

} // namespace
} // namespace custos::luks

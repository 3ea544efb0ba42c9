#include "messages/protocol/earlier/change_sentence.hpp"

#include "messages/protocol/attestation/change_facts.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::protocol {
namespace {

TEST(change_sentence, gives_the_most_serious_reason_to_stand_out) {
  for (const auto& [sentence, reason] : std::vector<std::pair<std::string, std::string>>{
           {"kernel 1 -> 2, a different initrd, command line: +apparmor=0; Secure Boot is equal",
            "other kernel arguments"},
           {"kernel 1 -> 2; Secure Boot is equal", ""},
           {"no log explains PCR 4 and 8, 2 command lines", "its log does not show what it booted"},
           {"Secure Boot off, option ROMs", "other code on a card"},
           {"MokList, PCR 12", "other kernel arguments"},
           {"MokList", "Secure Boot has changed"},
           {"command line: its root=UUID=...", ""},
           {"", ""}})
    EXPECT_EQ(read_change_sentence(sentence).unusual, reason) << sentence;
}

TEST(change_sentence, ignores_the_digest_the_equal_parts_and_the_menu) {
  const boot_change expected{{{"kernel", "1", "2"}}};
  const std::string words = "kernel 1 -> 2; firmware and Secure Boot are equal";
  EXPECT_EQ(read_change_sentence(words + " [digest " + std::string(32, 'a') + "]"), expected);
  EXPECT_EQ(read_change_sentence(words + "; 12 menu entries, but not x"), expected);
  EXPECT_EQ(read_change_sentence("kernel 1 -> 2 and 3 more"), expected);
}

TEST(change_sentence, finds_changes_of_the_firmware) {
  for (const auto* const sentence : {"firmware 1 -> 2", "firmware settings", "option ROMs"})
    EXPECT_TRUE(attestation::changes_firmware(read_change_sentence(sentence))) << sentence;
  EXPECT_FALSE(attestation::changes_firmware(read_change_sentence("kernel; firmware is equal")));
}

TEST(change_sentence, is_read_only_for_a_verdict_without_facts) {
  const auto amended = [](std::string_view text) {
    auto entry = boost::json::parse(text).as_object();
    add_missing_change_facts(entry);
    return boost::json::serialize(entry);
  };
  EXPECT_EQ(amended(R"({"verdict":{"change":"kernel"}})"),
            R"({"verdict":{"change":"kernel","change_facts":{"parts":[{"part":"kernel"}]}}})");
  for (const auto* const complete :
       {R"({"verdict":{"change":"MokList","change_facts":{}}})", R"({"verdict":{}})", "{}"})
    EXPECT_EQ(amended(complete), complete);
}

} // namespace
} // namespace custos::protocol

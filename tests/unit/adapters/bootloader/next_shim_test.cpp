#include "adapters/bootloader/next_shim.hpp"

#include "tests/unit/adapters/bootloader/written_log.hpp"

#include <gtest/gtest.h>

namespace custos::bootloader::next_shim_tests {

namespace {

const std::string certificate = "the certificate that has verified GRUB";

std::string level(const std::string& date) {
  return "sbat,1," + date + "\nshim,4\n";
}

bytes shim(const std::string& automatic, const std::string& latest, const std::string& vendor) {
  bytes head(12, 0);
  test::put(head, 4, 8, 4);
  test::put(head, 8, 9 + level(automatic).size(), 4);
  const auto section = std::string(as_text(head)) + level(automatic) + '\0' + level(latest) + '\0';
  return test::unsigned_program({{".text", vendor}, {"/4", section}});
}

shim_effect effect(const bytes& program, bool has_policy = false, bool is_first = false) {
  test::event_log written;
  const std::array<std::uint8_t, 16> guid{};
  for (const auto& [name, data] : {std::pair{"SbatLevel", level("2024010900")},
                                   std::pair{"MokListRT", std::string(16, 'o') + certificate}})
    written.add(7, eventlog::event_type::efi_variable_authority,
                eventlog::make_uefi_variable(guid, name, as_bytes(data)), bytes(32, 1));
  return effect_of_shim(program, eventlog::parse(written.octets()).value(), has_policy, is_first)
      .value();
}

} // namespace

TEST(next_shim, changes_nothing_with_the_same_or_an_older_level) {
  EXPECT_EQ(effect(shim("2024010900", "2025021800", certificate)), shim_effect::none);
  EXPECT_EQ(effect(shim("2022111500", "2024010900", certificate), true), shim_effect::none);
  EXPECT_EQ(effect(test::unsigned_program({{".text", "GRUB has no level"}})), shim_effect::none);
}

TEST(next_shim, changes_pcr_7_with_a_newer_level_or_another_certificate) {
  EXPECT_EQ(effect(shim("2025021800", "2025021800", certificate)), shim_effect::newer_level);
  EXPECT_EQ(effect(shim("2024010900", "2025021800", certificate), true),
            shim_effect::optional_level);
  EXPECT_EQ(effect(shim("2024010900", "2024010900", "another")), shim_effect::other_signer);
}

TEST(next_shim, changes_pcr_7_if_another_program_takes_its_place) {
  EXPECT_EQ(effect(test::unsigned_program({{".text", "GRUB"}}), false, true),
            shim_effect::no_level);
  EXPECT_EQ(effect(shim("2024010900", "2024010900", certificate), false, true), shim_effect::none);
}

} // namespace custos::bootloader::next_shim_tests

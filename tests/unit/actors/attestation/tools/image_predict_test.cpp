#include "actors/attestation/tools/image_predict.hpp"

#include "adapters/crypto/x509.hpp"
#include "tests/unit/actors/attestation/booted.hpp"
#include "tests/unit/test_data.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace custos::attestation {
namespace {

using namespace test;
using crypto::hash_alg;
using testing::HasSubstr;

constexpr std::uint32_t kernel_pcrs = 1U << 4 | 1U << 8 | 1U << 9;

predicted_event event_of(std::uint32_t pcr, std::uint32_t type, const std::string& text) {
  return {pcr, type, to_bytes(byte_view(crypto::sha256(as_bytes(text)))), text};
}

const booted& old_boot() {
  static const booted boot(
      {{4, "shim"}, {4, "old kernel"}, {8, "linux"}, {9, "old initrd"}, {0, "firmware"}});
  return boot;
}
/// The same machine after its update.
const booted& new_boot() {
  static const booted boot(
      {{4, "shim"}, {4, "new kernel"}, {8, "linux"}, {9, "new initrd"}, {0, "firmware"}});
  return boot;
}

predicted_boot prediction() {
  constexpr auto action = eventlog::event_type::efi_action;
  predicted_boot out;
  out.events = {event_of(4, action, "shim"), event_of(4, action, "new kernel"),
                event_of(4, eventlog::event_type::separator, std::string(4, '\0')),
                event_of(8, action, "linux"), event_of(9, action, "new initrd")};
  return out;
}

bool matches(const base_image& image, const booted& boot) {
  const auto bank = *find_bank(boot.quoted, hash_alg::sha256);
  const auto evidence = boot.evidence();
  return !match_image(image, bank, evidence.log, *evidence.replayed.find(hash_alg::sha256));
}

TEST(image_of_next_boot, is_the_one_that_the_boot_would_make) {
  const auto image = old_boot().image("web", kernel_pcrs | 1U);
  const auto next = must(image_of_next_boot(image, prediction(), old_boot().log()));
  EXPECT_TRUE(matches(next, new_boot()));
  EXPECT_FALSE(matches(next, old_boot()));
  EXPECT_TRUE(matches(image, old_boot()));
  ASSERT_EQ(next.pcrs.size(), image.pcrs.size());
  EXPECT_EQ(next.pcrs[0].events.size(), image.pcrs[0].events.size()) << "PCR 0 is the last boot's";
  EXPECT_EQ(next.pcrs[1].events[1].hint, "new kernel");
}

// An approval tells people by these names what changes.
TEST(image_of_next_boot, names_programs_by_their_paths) {
  const std::string path = "\\EFI\\Linux\\6.12.122+deb13-cloud-amd64.efi";
  auto boot = prediction();
  boot.events[1] = event_of(4, eventlog::event_type::efi_boot_services_application, path);
  const auto next =
      must(image_of_next_boot(old_boot().image("web", kernel_pcrs), boot, old_boot().log()));
  EXPECT_EQ(next.pcrs[0].events[1].hint, path);
}

TEST(image_of_next_boot, has_the_value_of_a_pcr_that_is_judged_by_it) {
  auto image = old_boot().image("web", kernel_pcrs);
  image.pcrs[0] = {4, pcr_form::exact, {old_boot().value(4)}, {}};
  const auto next = must(image_of_next_boot(image, prediction(), old_boot().log()));
  EXPECT_EQ(next.pcrs[0].values, std::vector<bytes>{new_boot().value(4)});
  EXPECT_TRUE(matches(next, new_boot()));
}

TEST(image_of_next_boot, needs_the_bank_of_predictions) {
  const auto image = old_boot().image("web", kernel_pcrs, hash_alg::sha384);
  const auto refused = image_of_next_boot(image, prediction(), old_boot().log());
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.failure().code, errc::unsupported);
}

result<update_rule> rule_of(const std::string& name) {
  const auto raw = custos::test::read_data("attestation/eventlogs/" + name);
  const auto log = must(eventlog::parse(raw));
  return rule_of_distribution(log, hash_alg::sha256);
}

TEST(rule_of_distribution, has_whom_shim_brought_and_never_microsoft) {
  for (const auto& [log, name] :
       {std::pair{"rhel8-uefi.bin", "Red Hat Secure Boot CA 5"},
        std::pair{"keylime/binary_bios_measurements-secureboot.bin", "Red Hat Secure Boot CA 5"},
        std::pair{"tpm2-tools/event-postcode.bin",
                  "Canonical Ltd. Master Certificate Authority"}}) {
    const auto rule = must(rule_of(log));
    ASSERT_EQ(rule.signers.size(), 1U) << log;
    EXPECT_EQ(must(crypto::certificate_from_der(rule.signers[0])).common_name(), name);
    EXPECT_TRUE(rule.command_lines.empty());
  }
}

TEST(rule_of_distribution, is_not_there_without_secure_boot) {
  for (const auto* const log : {"ubuntu-2104-no-secure-boot.bin", "cos-85-amd-sev.bin"}) {
    const auto rule = rule_of(log);
    ASSERT_FALSE(rule) << log;
    EXPECT_THAT(rule.failure().message, HasSubstr("--signer"));
  }
}

} // namespace
} // namespace custos::attestation

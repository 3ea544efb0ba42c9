#include "actors/attestation/rule/rule_build.hpp"
#include "adapters/bootloader/grub_small_files.hpp"
#include "tests/unit/actors/attestation/edited_boot.hpp"

#include <gmock/gmock.h>

// The boot rules of real machines.
namespace custos::attestation {
namespace {

using test::edited_boot;
using test::environment_block;
using test::must;
using test::refusal_by;
using testing::HasSubstr;

struct recorded_machine {
  const char* name;
  const char* log;
  const char* grubenv; ///< The variables after a change, or null if GRUB does not measure the file.
  bool has_initrd;
};

class recorded_rules_test : public testing::TestWithParam<recorded_machine> {
protected:
  edited_boot boot{GetParam().log};
  const base_image image = boot.image();
};

constexpr auto fedora_failed =
    "saved_entry=c7e0f9f13ca94424a65113a185402288-6.11.5-300.fc41.x86_64\n"
    "boot_success=0\nboot_indeterminate=1\n";

INSTANTIATE_TEST_SUITE_P(
    machines, recorded_rules_test,
    testing::Values(
        recorded_machine{"debian_12", "machines/debian-12/boot.bin", "anything=at all\n", true},
        recorded_machine{"ubuntu_18_04", "eventlogs/ubuntu-1804-amd-sev.bin", "recordfail=1\n",
                         true},
        recorded_machine{"ubuntu_20_04", "eventlogs/tpm2-tools/event-bootorder.bin", "", true},
        recorded_machine{"ubuntu_21_04", "eventlogs/ubuntu-2104-no-secure-boot.bin",
                         "recordfail=1\nnext_entry=\n", false},
        recorded_machine{"ubuntu_21_04_no_dbx", "eventlogs/ubuntu-2104-no-dbx.bin",
                         "initrdless_boot_fallback_triggered=0\nrecordfail=1\n", false},
        recorded_machine{"ubuntu_on_supermicro", "servers-and-tpms/firmware/supermicro-h12ssl.bin",
                         "recordfail=1\n", true},
        recorded_machine{"fedora_41", "eventlogs/keylime/binary_bios_measurements.bin",
                         fedora_failed, true},
        recorded_machine{"rhel_8", "eventlogs/rhel8-uefi.bin", nullptr, true},
        recorded_machine{"rhel_9", "eventlogs/keylime/binary_bios_measurements-secureboot.bin",
                         "boot_success=0\nof_a_vendor=1\n", true},
        recorded_machine{"cos_93", "eventlogs/cos-93-amd-sev.bin", nullptr, false},
        recorded_machine{"network_boot", "eventlogs/tpm2-tools/event-postcode.bin", nullptr, true}),
    [](const auto& info) { return info.param.name; });

TEST_P(recorded_rules_test, accepts_a_changed_grubenv_and_the_commands_that_follow_from_it) {
  ASSERT_NE(image.rule, nullptr);
  if (GetParam().grubenv != nullptr)
    boot.with_file("grubenv", environment_block(GetParam().grubenv));
  boot.before("linux", test::grub_command("set timeout=30"));
  boot.before("linux", test::grub_command("save_env boot_indeterminate"));
  EXPECT_EQ(refusal_by(image, boot), "");
  auto exact = image;
  exact.rule.reset();
  EXPECT_NE(refusal_by(exact, boot), "") << "an image without a rule means what it meant";
}

TEST_P(recorded_rules_test, refuses_another_kernel) {
  EXPECT_THAT(refusal_by(image, boot.with_kernel("another")),
              testing::ContainsRegex("^the kernel '.*' is not known"));
}

TEST_P(recorded_rules_test, refuses_another_initrd) {
  if (GetParam().has_initrd) {
    EXPECT_THAT(refusal_by(image, boot.with_initrd("another")),
                testing::StartsWith("the initrd '"));
    return;
  }
  boot.events.push_back(test::grub_command("initrd /added"));
  boot.events.push_back(test::grub_file("/added", test::sha256_of("added")));
  EXPECT_THAT(refusal_by(image, boot), HasSubstr("the initrd '/added'"));
}

TEST_P(recorded_rules_test, refuses_another_argument) {
  const auto path = image.rule->entries.front().name + " ";
  boot.with_text(path, path + "init=/bin/sh ");
  // A kernel that measures its own command line is refused for that measurement first.
  EXPECT_THAT(refusal_by(image, boot), HasSubstr("init=/bin/sh"));
}

TEST(recorded_rules, the_small_files_of_real_machines_are_rebuilt) {
  for (const auto* const name :
       {"machines/debian-12/boot.bin", "machines/debian-12-other-kernel/boot.bin",
        "eventlogs/ubuntu-1804-amd-sev.bin", "eventlogs/ubuntu-2104-no-dbx.bin",
        "servers-and-tpms/firmware/supermicro-h12ssl.bin",
        "eventlogs/keylime/binary_bios_measurements.bin",
        "eventlogs/keylime/binary_bios_measurements-secureboot.bin"}) {
    const auto octets = test::recorded(name);
    const auto log = must(eventlog::parse(octets));
    const auto events = bootloader::loader_events_of(log, crypto::hash_alg::sha256);
    const auto trace = must(bootloader::read_grub_trace(events));
    for (const auto* const label : {"/EFI/", "grubenv"}) {
      const auto file = std::ranges::find_if(trace.files, [label](const auto& e) {
        return e.text.find(label) != std::string_view::npos;
      });
      ASSERT_NE(file, trace.files.end()) << name;
      std::vector unknown{file->digest};
      bootloader::remove_rebuilt_files(unknown, 0, trace, crypto::hash_alg::sha256);
      EXPECT_TRUE(unknown.empty()) << name << ": " << file->text;
    }
  }
}

TEST(recorded_rules, a_boot_without_grub_gets_no_rule) {
  EXPECT_EQ(edited_boot("machines/debian-13-uki/boot.bin").image().rule, nullptr);
}

TEST(recorded_rules, an_unknown_measurement_after_the_initrd_gets_no_rule) {
  edited_boot boot("machines/debian-12/boot.bin");
  boot.events.push_back(test::grub_file("of a vendor", test::sha256_of("x")));
  EXPECT_EQ(boot.image().rule, nullptr);
}

TEST(recorded_rules, hosts_with_other_uuids_share_an_image) {
  edited_boot boot("machines/debian-12/boot.bin");
  const auto image = boot.image();
  const std::string uuid = "11111111-0000-4000-8000-000000000003";
  boot.with_text("c0570500-0000-4000-8000-000000000003", uuid);
  boot.with_file("/EFI/",
                 "search.fs_uuid " + uuid +
                     " root \nset prefix=($root)'/boot/grub'\nconfigfile $prefix/grub.cfg\n");
  boot.with_file("/boot/grub/grub.cfg", "the menu with that UUID");
  boot.with_file("grubenv", environment_block("next_entry=\n"));
  EXPECT_EQ(refusal_by(image, boot), "");
}

TEST(recorded_rules, several_golden_hosts_keep_their_own_kernels_and_initrds) {
  edited_boot old_boot("machines/debian-12-updates/6.1.0-59.bin");
  edited_boot new_boot("machines/debian-12-updates/6.12.121-after-upgrade.bin");
  const auto first = old_boot.log();
  const auto second = new_boot.log();
  const std::array boots{golden_boot{"a", first, {}, {}}, golden_boot{"b", second, {}, {}}};
  const auto image =
      must(build_image(boots, {.name = "web", .version = "1", .with_rule = true})).image;
  ASSERT_EQ(image.rule->entries.size(), 2U);
  EXPECT_EQ(refusal_by(image, new_boot.with_file("grubenv", "changed")), "");
  auto without_initrd = old_boot;
  without_initrd.events.erase(without_initrd.file_of("initrd"));
  EXPECT_THAT(refusal_by(image, without_initrd), HasSubstr("without its initrd"))
      << "the sets of PCRs 8 and 9 alone would accept it";
  new_boot.file_of("initrd")->digest = old_boot.file_of("initrd")->digest;
  EXPECT_THAT(refusal_by(image, new_boot), HasSubstr("is not known for the kernel"));
}

} // namespace
} // namespace custos::attestation

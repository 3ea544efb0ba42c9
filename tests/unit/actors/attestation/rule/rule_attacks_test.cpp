#include "actors/attestation/rule/rule_match.hpp"
#include "adapters/bootloader/kernel_stub.hpp"
#include "tests/unit/actors/attestation/edited_boot.hpp"

#include <gmock/gmock.h>

// The host is the attacker. It chooses GRUB's script, writes the log, and can extend PCRs after the
// boot.
namespace custos::attestation {
namespace {

using test::edited_boot;
using test::edited_event;
using test::grub_command;
using test::grub_file;
using test::refusal_by;
using test::sha256_of;
using testing::HasSubstr;

class rule_attacks_test : public testing::Test {
protected:
  rule_attacks_test() {
    // The exact events would never match again, so every test shows what the rule does.
    boot.before("linux", grub_command("echo edited"));
  }
  [[nodiscard]] std::string refusal() const { return refusal_by(image, boot); }
  void append(std::initializer_list<edited_event> more) {
    boot.events.insert(boot.events.end(), more);
  }

  edited_boot boot{"machines/debian-12/boot.bin"};
  base_image image = boot.image();
  const edited_event kernel = *boot.file_of("linux");
  const edited_event initrd = *boot.file_of("initrd");
  const edited_event initrd_command = *boot.command("initrd");
};

TEST_F(rule_attacks_test, a_harmless_edit_is_accepted) {
  EXPECT_EQ(refusal(), "");
}

TEST_F(rule_attacks_test, commands_that_load_code_or_change_the_kernel_are_refused_anywhere) {
  const auto honest = boot;
  for (const std::string command : {"chainloader /EFI/x.efi",
                                    "insmod /evil.mod",
                                    "insmod evil",
                                    "insmod gzio evil",
                                    "devicetree /x.dtb",
                                    "acpi /x.aml",
                                    "rmmod tpm",
                                    "multiboot2 /xen.gz",
                                    "linux16 /vmlinuz",
                                    "cutmem 0 1G",
                                    "write_dword 0 0",
                                    "eval echo",
                                    "exit",
                                    "fwsetup",
                                    "! chainloader /x",
                                    "! ! acpi /x",
                                    "time acpi /x",
                                    "! linux /vmlinuz",
                                    " acpi /x",
                                    "loopback l /x.iso"}) {
    for (const auto* const place : {"load_video", "linux", "initrd", ""}) {
      boot = honest;
      if (*place == '\0')
        append({grub_command(command)});
      else
        boot.events.insert(boot.find(8, std::string("grub_cmd: ") + place), grub_command(command));
      EXPECT_THAT(refusal(), HasSubstr("GRUB ran a command")) << command << " before " << place;
    }
  }
}

TEST_F(rule_attacks_test, the_shell_is_refused) {
  const auto honest = boot;
  append({grub_command("boot")}); // Nothing typed at the prompt starts without it.
  EXPECT_THAT(refusal(), HasSubstr("not known to be harmless: 'boot'"));
  boot = honest;
  boot.before("linux", grub_command("ls (hd0,gpt2)/"));
  EXPECT_THAT(refusal(), HasSubstr("not known to be harmless: 'ls"));
}

TEST_F(rule_attacks_test, an_edited_entry_is_refused_and_named) {
  boot.with_text(" quiet", " quiet init=/bin/sh");
  EXPECT_THAT(refusal(), HasSubstr("the kernel has another command line: +init=/bin/sh"));
}

TEST_F(rule_attacks_test, arguments_cannot_hide_in_a_path_or_beside_a_uuid) {
  const auto honest = boot;
  boot.with_text("/boot/vmlinuz", "/boot/vmlinuz\tinit=/bin/sh\t");
  EXPECT_THAT(refusal(), HasSubstr("may contain only"));
  for (const auto* const tail :
       {" vt.handoff=7\tinit=/bin/sh", " vt.handoff=\"", " vt.handoff=7 single"}) {
    boot = honest;
    boot.with_text(" quiet", std::string(" quiet") + tail);
    EXPECT_THAT(refusal(), HasSubstr("another command line")) << tail;
  }
  EXPECT_TRUE(same_arguments("ro quiet vt.handoff=7", "ro quiet"));
}

TEST_F(rule_attacks_test, a_false_command_line_does_not_cover_the_real_one) {
  const auto line = *boot.find(8, "kernel_cmdline: ");
  const auto command = *boot.command("linux");
  const auto honest = boot;
  boot.with_text(" quiet", " quiet single");
  append({command, line});
  EXPECT_NE(refusal(), "");
  EXPECT_THAT(refusal(), HasSubstr("a second kernel"));
  boot = honest;
  boot.with_text(" quiet", " quiet single");
  *boot.find(8, "kernel_cmdline: ") = line;
  EXPECT_THAT(refusal(), HasSubstr("no matching kernel command line"));
}

TEST_F(rule_attacks_test, a_command_cannot_hide_under_a_false_text_or_type) {
  const auto honest = boot;
  auto lie = grub_command("echo hello");
  lie.digest = sha256_of("acpi /x.aml");
  EXPECT_THAT(refusal_by(image, boot.before("linux", lie)), HasSubstr("does not show"));
  for (const auto type :
       {eventlog::event_type::separator, eventlog::event_type::efi_action, 0x1234U}) {
    boot = honest;
    auto retyped = grub_command("acpi /x.aml");
    retyped.type = type;
    EXPECT_NE(refusal_by(image, boot.before("linux", retyped)), "") << type;
  }
}

TEST_F(rule_attacks_test, a_second_initrd_is_refused) {
  const auto honest = boot;
  append({grub_command("initrd /evil"), grub_file("/evil", sha256_of("evil"))});
  EXPECT_THAT(refusal(), HasSubstr("a second initrd command"));
  boot = honest;
  boot.with_text("initrd /boot/", "initrd /evil /boot/");
  boot.events.insert(boot.file_of("initrd"), grub_file("/evil", sha256_of("evil")));
  EXPECT_THAT(refusal(), HasSubstr("the initrd '/evil'"));
  boot = honest;
  boot.with_text("initrd /boot/", "initrd newc:init:/boot/");
  EXPECT_THAT(refusal(), HasSubstr("an initrd's path"));
}

TEST_F(rule_attacks_test, a_boot_without_its_initrd_is_refused) {
  boot.events.erase(boot.file_of("initrd"));
  EXPECT_THAT(refusal(), HasSubstr("without its initrd")) << "the file was missing";
  boot.events.erase(boot.command("initrd"));
  EXPECT_THAT(refusal(), HasSubstr("without its initrd")) << "the command was left out";
  boot.before("linux", initrd);
  EXPECT_THAT(refusal(), HasSubstr("without its initrd")) << "it was only read as a font";
  boot.before("linux", initrd_command);
  EXPECT_THAT(refusal(), HasSubstr("an initrd before the kernel"));
}

TEST_F(rule_attacks_test, a_foreign_initrd_does_not_pass_as_a_configuration_file) {
  *boot.file_of("initrd") = grub_file("(hd0,gpt2)/boot/grub/custom.cfg", sha256_of("evil"));
  append({initrd});
  EXPECT_NE(refusal(), "");
  append({kernel, initrd});
  EXPECT_NE(refusal(), "");
}

TEST_F(rule_attacks_test, a_copy_of_the_kernel_with_the_same_signature_hides_nothing) {
  // Authenticode leaves the checksum out, so the copy differs only in PCR 9.
  *boot.file_of("initrd") = grub_file("grubenv", sha256_of("evil"));
  *boot.file_of("linux") = grub_file("grub.cfg", sha256_of("copy"));
  append({kernel, initrd});
  EXPECT_THAT(refusal(), HasSubstr("files that are not known"));
}

/// GRUB reads any files, then the kernel or its copy, then a foreign initrd. That appends any
/// files.
TEST_F(rule_attacks_test, no_sequence_of_files_hides_a_foreign_initrd) {
  const auto evil = sha256_of("evil");
  const auto copy = sha256_of("copy");
  const std::vector<bytes> digests{kernel.digest, initrd.digest, evil, copy,
                                   boot.find(9, "grubenv")->digest};
  std::vector<std::vector<byte_view>> sequences(1);
  for (std::size_t i = 0; sequences[i].size() < 3; ++i)
    for (const auto& digest : digests) {
      sequences.push_back(sequences[i]);
      sequences.back().emplace_back(digest);
    }
  const test::quoted_boot quoted(boot);
  const auto events =
      bootloader::loader_events_of(quoted.measured().log(), crypto::hash_alg::sha256);
  auto trace = test::must(bootloader::read_grub_trace(events));
  const auto passes = [&](const std::vector<byte_view>& files) {
    trace.files.clear();
    for (const auto digest : files)
      trace.files.push_back({9, 0, digest, "grub.cfg"});
    return check_trace(trace, {.of_image = *image.rule, .is_locked_down = true}).ok();
  };
  ASSERT_TRUE(passes({evil, kernel.digest, initrd.digest})) << "one unknown script is harmless";
  for (const auto& before : sequences)
    for (const auto& after : sequences)
      for (const auto& started : {kernel.digest, copy}) {
        auto files = before;
        files.insert(files.end(), {started, evil});
        files.insert(files.end(), after.begin(), after.end());
        ASSERT_FALSE(passes(files));
      }
}

TEST_F(rule_attacks_test, an_unknown_file_needs_secure_boot_and_shim) {
  boot.with_file("/boot/grub/grub.cfg", "another script");
  EXPECT_EQ(refusal(), "");
  auto without_shim = image;
  std::erase_if(without_shim.pcrs, [](const pcr_policy& p) { return p.pcr == 14; });
  EXPECT_THAT(refusal_by(without_shim, boot), HasSubstr("a file that is not known"));

  // The image does not judge PCR 7, and the host appends the right state to the wrong one.
  std::erase_if(image.pcrs, [](const pcr_policy& p) { return p.pcr == 7; });
  auto& state = *boot.find(7, std::string_view("S\0e\0c\0u\0r\0e", 11));
  const auto enabled = state;
  state.data.back() = 0;
  state.digest = sha256_of(state.data);
  append({enabled});
  EXPECT_THAT(refusal(), HasSubstr("a file that is not known"));

  edited_boot open("servers-and-tpms/firmware/supermicro-h12ssl.bin");
  const auto of_open = open.image();
  EXPECT_THAT(refusal_by(of_open, open.with_file("unicode.pf2", "code")), HasSubstr("unicode.pf2"));
}

TEST_F(rule_attacks_test, an_unusual_command_of_the_golden_host_reads_only_known_files) {
  boot.before("linux", grub_command("vendor_tool /x"));
  image = boot.image();
  boot.before("linux", grub_command("echo again"));
  EXPECT_EQ(refusal(), "");
  EXPECT_THAT(refusal_by(image, boot.with_file("/boot/grub/grub.cfg", "x")),
              HasSubstr("not known"));
  EXPECT_EQ(boot.before("linux", grub_command("acpi /x")).image().rule, nullptr);
}

TEST_F(rule_attacks_test, other_programs_are_refused) {
  const edited_event other{4, eventlog::event_type::efi_boot_services_application, "",
                           sha256_of("x")};
  const auto honest = boot;
  append({other});
  EXPECT_THAT(refusal(), HasSubstr("PCR 4 shows"));
  boot = honest;
  EXPECT_THAT(refusal_by(image, boot.before("linux", other)), HasSubstr("PCR 4 shows"));
  boot = honest;
  const auto program = image.rule->entries.front().program;
  std::erase_if(boot.events, [&](const edited_event& e) { return e.digest == program; });
  EXPECT_THAT(refusal(), HasSubstr("PCR 4 shows")) << "shim never verified the kernel";
}

TEST_F(rule_attacks_test, the_kernel_measures_only_its_own_input) {
  const std::string prefix = "kernel_cmdline: ";
  auto stub = boot;
  const auto line = stub.find(8, prefix)->data;
  const auto options =
      bootloader::load_options_of(line.substr(prefix.size(), line.size() - prefix.size() - 1));
  stub.events.push_back(
      {9, eventlog::event_type::event_tag,
       std::string("\xED\x22\x3B\x8F\x1A\0\0\0", 8) + "LOADED_IMAGE::LoadOptions" + '\0',
       sha256_of(options)});
  stub.events.push_back({9, eventlog::event_type::event_tag,
                         std::string("\xEC\x22\x3B\x8F\x0D\0\0\0", 8) + "Linux initrd" + '\0',
                         initrd.digest});
  const auto of_stub = stub.image();
  EXPECT_EQ(refusal_by(of_stub, stub.before("linux", grub_command("echo again"))), "");
  stub.find(9, "Linux initrd")->digest = sha256_of("evil");
  EXPECT_THAT(refusal_by(of_stub, stub), HasSubstr("other files after the kernel"));
}

} // namespace
} // namespace custos::attestation

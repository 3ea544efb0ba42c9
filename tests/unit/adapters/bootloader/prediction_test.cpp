#include "adapters/bootloader/prediction.hpp"

#include "adapters/bootloader/machine_files.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "tests/unit/adapters/bootloader/small_program.hpp"
#include "tests/unit/adapters/bootloader/written_log.hpp"

#include <algorithm>
#include <fstream>
#include <gtest/gtest.h>

namespace custos::bootloader {
namespace {

using namespace test;
namespace et = eventlog::event_type;
namespace fs = std::filesystem;

/// What a machine logs that boots as predicted.
bytes log_of(const predicted_boot& boot) {
  event_log out;
  for (const auto& e : boot.events) {
    const bool firmware_names_it = e.text.starts_with("/EFI/");
    if (e.type == et::efi_boot_services_application)
      out.add(e.pcr, e.type, image_event(firmware_names_it ? e.text : ""), e.digest);
    else if (e.type == et::event_tag)
      out.add(e.pcr, e.type, as_bytes("tag"), e.digest);
    else if (e.pcr == 4)
      out.add(e.pcr, e.type, bytes(4, 0), e.digest);
    else
      out.add(e.pcr, e.type, as_bytes(e.text + '\0'), e.digest);
  }
  return out.octets();
}

class predictions : public testing::Test {
protected:
  predictions() {
    write("esp/EFI/x/shimx64.efi", program("shim", 1));
    write("esp/EFI/x/grubx64.efi", program("grub", 2));
    write("boot/vmlinuz-1", program("kernel 1", 3));
    write("boot/vmlinuz-2", program("kernel 2", 4));
    write("boot/initrd-1", "initrd 1");
    write("boot/initrd-2", "initrd 2");
    write("esp/EFI/x/grub.cfg",
          "search.fs_uuid 0f-1e root\nset prefix=($root)/boot/grub\nconfigfile $prefix/grub.cfg\n");
    choose('1');
  }
  predictions(const predictions&) = delete;
  predictions& operator=(const predictions&) = delete;
  ~predictions() override {
    std::error_code ignored;
    fs::remove_all(folder_, ignored);
  }

  static std::string program(std::string_view content, std::uint8_t signature) {
    const auto file = signed_program(unsigned_program({{".text", content}}), {bytes(8, signature)});
    return std::string(as_text(file));
  }
  void write(const std::string& name, std::string_view content) const {
    fs::create_directories((folder_ / name).parent_path());
    std::ofstream(folder_ / name, std::ios::binary) << content;
  }
  void choose(char kernel) const {
    const std::string files = "linux /boot/vmlinuz-X ro\ninitrd /boot/initrd-X\n";
    auto script = "menuentry Linux {\n" + files + "}\n";
    std::replace(script.begin(), script.end(), 'X', kernel);
    write("boot/grub/grub.cfg", script);
  }

  /// A log with all that the files do not tell; digests of files and programs are others.
  static event_log first_log() {
    event_log log;
    const bytes any(32, 9);
    log.add(4, et::efi_action, as_bytes("Calling"), any);
    log.add(4, et::separator, bytes(4, 0), any);
    log.add(7, et::separator, bytes(4, 0), any);
    log.add(4, et::efi_boot_services_application, image_event("/EFI/x/shimx64.efi"), any);
    log.add(4, et::efi_boot_services_application, image_event("/EFI/x/grubx64.efi"), any);
    log.command("echo it is: so");
    log.text(9, "(hd0,gpt1)/EFI/x/grub.cfg", "");
    log.command("search.fs_uuid 0f-1e root");
    log.command("set prefix=(hd0,gpt2)/boot/grub");
    log.command("linux /boot/vmlinuz-0");
    log.add(4, et::efi_boot_services_application, image_event(""), any);
    log.text(8, "kernel_cmdline: /boot/vmlinuz-0", "/boot/vmlinuz-0");
    return log;
  }

  [[nodiscard]] predicted_boot next(const bytes& log) const {
    auto out = predict_boot(log, files());
    EXPECT_TRUE(out) << out.failure().message;
    return out ? *std::move(out) : predicted_boot();
  }
  [[nodiscard]] boot_files files() const { return {folder_ / "boot", folder_ / "esp"}; }

  fs::path folder_ =
      fs::temp_directory_path() / ("custos-prediction-" + crypto::hex(crypto::random_bytes(8)));
};

std::vector<std::string> texts_of(const predicted_boot& boot, std::uint32_t pcr) {
  std::vector<std::string> out;
  for (const auto& e : boot.events)
    if (e.pcr == pcr)
      out.push_back(e.text);
  return out;
}

TEST_F(predictions, have_every_event_of_their_pcrs) {
  const auto boot = next(first_log().octets());
  EXPECT_EQ(texts_of(boot, 4),
            (std::vector<std::string>{"Calling", "00000000", "/EFI/x/shimx64.efi",
                                      "/EFI/x/grubx64.efi", "/boot/vmlinuz-1"}));
  EXPECT_EQ(texts_of(boot, 9),
            (std::vector<std::string>{"(hd0,gpt1)/EFI/x/grub.cfg", "(hd0,gpt2)/boot/grub/grub.cfg",
                                      "/boot/vmlinuz-1", "/boot/initrd-1"}));
  EXPECT_EQ(texts_of(boot, 8).front(), "grub_cmd: echo it is: so");
  EXPECT_EQ(texts_of(boot, 8).size(), 9U);
  EXPECT_TRUE(texts_of(boot, 7).empty());
  EXPECT_EQ(boot.signatures.size(), 3U);
}

// A node reads the text behind the first colon, and compares its digest.
TEST_F(predictions, show_what_is_measured_in_pcr_8) {
  for (const auto& e : next(first_log().octets()).events)
    if (e.pcr == 8) {
      const auto measured = std::string_view(e.text).substr(e.text.find(": ") + 2);
      EXPECT_EQ(e.digest, to_bytes(byte_view(crypto::sha256(as_bytes(measured))))) << e.text;
    }
}

TEST_F(predictions, of_a_boot_without_changes_are_that_boot) {
  const auto present = next(first_log().octets());
  const auto again = next(log_of(present));
  ASSERT_EQ(again.events.size(), present.events.size());
  for (std::size_t i = 0; i < present.events.size(); ++i) {
    EXPECT_EQ(again.events[i].digest, present.events[i].digest) << present.events[i].text;
    EXPECT_EQ(again.events[i].pcr, present.events[i].pcr);
    EXPECT_EQ(again.events[i].type, present.events[i].type);
  }
  EXPECT_TRUE(again.signatures.empty());
}

TEST_F(predictions, have_the_signatures_of_new_programs) {
  const auto log = log_of(next(first_log().octets()));
  choose('2');
  EXPECT_EQ(next(log).signatures, std::vector<bytes>{bytes(8, 4)});
  write("esp/EFI/x/shimx64.efi", program("another shim", 7));
  EXPECT_EQ(next(log).signatures.size(), 2U);
}

TEST_F(predictions, know_what_kernels_measure_of_themselves) {
  auto log = first_log();
  const std::string options("B\0O\0O\0T\0_\0I\0M\0A\0G\0E\0=\0/\0b\0o\0o\0t\0/\0v\0m\0l\0i\0n\0u\0z"
                            "\0-\0"
                            "0\0",
                            52);
  log.command("initrd /boot/initrd-0");
  log.text(9, "/boot/initrd-0", "initrd 0");
  log.add(9, et::event_tag, as_bytes("options"),
          to_bytes(byte_view(crypto::sha256(as_bytes(options)))));
  log.add(9, et::event_tag, as_bytes("initrd"),
          to_bytes(byte_view(crypto::sha256(as_bytes("initrd 0")))));
  const auto boot = next(log.octets());
  ASSERT_GE(boot.events.size(), 2U);
  EXPECT_EQ(boot.events.back().digest, to_bytes(byte_view(crypto::sha256(as_bytes("initrd 1")))));
  EXPECT_EQ(boot.events.back().type, et::event_tag);
  EXPECT_EQ(next(log_of(boot)).events.back().digest, boot.events.back().digest);

  log.add(9, et::event_tag, as_bytes("more"), bytes(32, 1));
  const auto unknown = predict_boot(log.octets(), files());
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.failure().code, errc::unsupported);
}

TEST_F(predictions, name_the_file_that_is_not_there) {
  fs::remove(folder_ / "boot/initrd-1");
  const auto boot = predict_boot(first_log().octets(), files());
  ASSERT_FALSE(boot);
  EXPECT_EQ(boot.failure().code, errc::not_found);
  EXPECT_NE(boot.failure().message.find("initrd-1"), std::string::npos);
}

TEST_F(predictions, name_the_program_that_is_none) {
  write("boot/vmlinuz-1", "a text");
  const auto boot = predict_boot(first_log().octets(), files());
  ASSERT_FALSE(boot);
  EXPECT_EQ(boot.failure().code, errc::malformed);
  EXPECT_NE(boot.failure().message.find("vmlinuz-1: not a UEFI program"), std::string::npos);
}

TEST_F(predictions, need_a_log_that_shows_its_commands) {
  event_log log;
  log.add(8, et::ipl, as_bytes("grub_cmd: hidden"), bytes(32, 1));
  log.text(9, "(hd0,gpt1)/EFI/x/grub.cfg", "");
  log.text(8, "kernel_cmdline: /a", "/a");
  const auto boot = predict_boot(log.octets(), files());
  ASSERT_FALSE(boot);
  EXPECT_EQ(boot.failure().code, errc::unsupported);
  EXPECT_FALSE(predict_boot({}, files()));
}

TEST_F(predictions, read_each_file_once_however_it_is_spelled) {
  machine_files disk(files(), {"", "(hd0,gpt2)", "/boot"});
  const auto as_file = disk.digest("(hd0,gpt2)/boot/vmlinuz-1").value();
  const auto as_program = disk.program_digest("(hd0,gpt2)/boot/vmlinuz-1").value();
  EXPECT_NE(as_file, as_program);
  write("boot/vmlinuz-1", "reading it again would show");
  EXPECT_EQ(disk.digest("(hd0,gpt2)/boot/grub/../vmlinuz-1").value(), as_file);
  EXPECT_EQ(disk.program_digest("(hd0,gpt2)/boot/./vmlinuz-1").value(), as_program);
  EXPECT_NE(disk.digest("(hd0,gpt2)/boot/vmlinuz-2").value(), as_file);
}

} // namespace
} // namespace custos::bootloader

#include "adapters/bootloader/boot_menu.hpp"

#include "adapters/bootloader/grub_menu_entries.hpp"
#include "adapters/files/files.hpp"
#include "messages/boot_rule.hpp"
#include "tests/unit/adapters/bootloader/written_log.hpp"

#include <fstream>
#include <gmock/gmock.h>

namespace custos::bootloader {
namespace {

using namespace test;
using testing::Contains;
using testing::ElementsAre;
namespace et = eventlog::event_type;
namespace fs = std::filesystem;

bytes digest_of(std::string_view content) {
  return to_bytes(byte_view(crypto::sha256(as_bytes(content))));
}

class boot_menu_test : public testing::Test {
protected:
  boot_menu_test() {
    EXPECT_TRUE(folder_.make(fs::temp_directory_path() / "custos-menu-"));
    write("esp/EFI/x/grubx64.efi", program("grub", 1));
    for (const std::string version : {"1", "2", "10"}) {
      write("boot/vmlinuz-" + version, program("kernel " + version, 10 + std::stoul(version)));
      write("boot/initrd-" + version, "initrd " + version);
    }
  }

  static std::string program(const std::string& content, std::size_t signature) {
    const auto file = signed_program(unsigned_program({{".text", content}}),
                                     {bytes(8, static_cast<std::uint8_t>(signature))});
    return std::string(as_text(file));
  }
  void write(const std::string& name, std::string_view content) const {
    fs::create_directories((folder_.path() / name).parent_path());
    std::ofstream(folder_.path() / name, std::ios::binary) << content;
  }

  /// Describes the next boots after a boot in which GRUB read these files.
  [[nodiscard]] result<predicted_boot> describe(const std::vector<std::string>& read) const {
    event_log log;
    const bytes any(32, 9);
    log.add(4, et::efi_boot_services_application, image_event("/efi/Dell/service.efi"), any);
    log.add(4, et::separator, bytes(4, 0), any);
    log.add(4, et::efi_boot_services_application, image_event("/EFI/x/grubx64.efi"), any);
    for (const auto& name : read)
      log.text(9, name, "as it was");
    log.command("linux /vmlinuz-1 ro");
    log.text(9, "/vmlinuz-1", "as it was");
    log.add(4, et::efi_boot_services_application, image_event(""), any);
    log.text(8, "kernel_cmdline: /vmlinuz-1 ro", "/vmlinuz-1 ro");
    return describe_next_boots(log.octets(), {folder_.path() / "boot", folder_.path() / "esp"});
  }
  [[nodiscard]] predicted_boot next(const std::vector<std::string>& read) const {
    auto out = describe(read);
    if (!out || !out->menu)
      throw std::runtime_error(out ? "no menu" : out.failure().message);
    return *std::move(out);
  }
  static std::vector<std::string> entries_of(const predicted_boot& boot) {
    std::vector<std::string> out;
    for (const auto& e : boot.menu->entries)
      out.push_back(e.name + " " + e.arguments);
    return out;
  }

  const std::string script = "(hd0,gpt2)/grub/grub.cfg";
  files::temporary_folder folder_;
};

const std::string two_kernels = "menuentry new {\n linux /vmlinuz-2 ro\n initrd /initrd-2\n}\n"
                                "submenu more {\n menuentry old {\n  linux /vmlinuz-1 ro\n"
                                "  initrd /initrd-1\n }\n menuentry rescue {\n"
                                "  linux /vmlinuz-1 ro single\n  initrd /initrd-1\n }\n}\n";

TEST(entry_file, takes_early_initrds_and_default_options_from_grub) {
  const grub_variables variables{{"early_initrd", "a.img b.img"},
                                 {"default_kernelopts", "ro quiet"}};
  const auto entry =
      read_entry_file("linux /boot/vmlinuz\ninitrd /boot/initrd\n", variables).value();
  EXPECT_EQ(entry.initrds,
            (std::vector<std::string>{"/boot/a.img", "/boot/b.img", "/boot/initrd"}));
  EXPECT_EQ(entry.arguments, "ro quiet");
  EXPECT_EQ(read_entry_file("linux /vmlinuz\noptions rw\n", variables).value().arguments, "rw");
}

TEST_F(boot_menu_test, the_predicted_entry_comes_first) {
  write("boot/grub/grub.cfg", "set default=\"1>0\"\n" + two_kernels);
  const auto boot = next({script});
  EXPECT_FALSE(boot.events.empty()) << "a program of the firmware does not stop the prediction";
  EXPECT_THAT(entries_of(boot),
              ElementsAre("/vmlinuz-1 ro", "/vmlinuz-2 ro", "/vmlinuz-1 ro single"));
  EXPECT_THAT(boot.menu->entries[1].initrds, ElementsAre(digest_of("initrd 2")));
  EXPECT_EQ(boot.menu->loaders.front().size(), 3U);
  EXPECT_EQ(boot.signatures.size(), 3U) << "GRUB and two kernels";
}

TEST_F(boot_menu_test, a_script_that_cannot_be_predicted_still_has_a_menu) {
  const auto text = "background_image /grub/a.png\nfor x in *; do true; done\n" + two_kernels +
                    "menuentry other {\n linux /vmlinuz-of-another-system ro\n}\n";
  write("boot/grub/grub.cfg", text);
  write("boot/grub/a.png", "a picture");
  const auto boot = next({script, "/grub/a.png"});
  EXPECT_TRUE(boot.events.empty());
  EXPECT_EQ(boot.menu->entries.size(), 3U);
  EXPECT_THAT(boot.menu->files, ElementsAre(digest_of(text), digest_of("a picture")));
}

TEST_F(boot_menu_test, microcode_is_joined_with_the_initrd) {
  write("boot/ucode", "12345");
  write("boot/grub/grub.cfg", "menuentry a {\n linux /vmlinuz-2 ro\n initrd /ucode /initrd-2\n}\n");
  const auto entry = next({script}).menu->entries.front();
  EXPECT_THAT(entry.initrds, ElementsAre(digest_of("12345"), digest_of("initrd 2")));
  EXPECT_EQ(entry.joined_initrds, digest_of(std::string("12345\0\0\0initrd 2", 16)));
}

TEST_F(boot_menu_test, red_hats_entry_files_are_read_with_grubenv) {
  const auto entry = [](const std::string& version) {
    return "title Linux\nlinux /vmlinuz-" + version + "\ninitrd /initrd-" + version +
           " $tuned_initrd\noptions $kernelopts $tuned_params\n";
  };
  for (const std::string version : {"1", "2", "10"})
    write("boot/loader/entries/id-" + version + ".conf", entry(version));
  const std::string text = "set tuned_params=\"\"\nif [ -z \"${kernelopts}\" ]; then\n"
                           " set kernelopts=\"ro default\"\nfi\ninsmod blscfg\nblscfg\n";
  write("boot/grub2/grub.cfg", text);
  auto boot = next({"(hd0,gpt2)/grub2/grub.cfg"});
  EXPECT_THAT(entries_of(boot), ElementsAre("/vmlinuz-10 ro default", "/vmlinuz-2 ro default",
                                            "/vmlinuz-1 ro default"));
  EXPECT_THAT(boot.menu->files, Contains(digest_of(entry("10"))));
  // RHEL 8 measures no script, and has it on the ESP.
  write("esp/EFI/x/grub.cfg", text);
  write("esp/EFI/x/grubenv",
        "# GRUB Environment Block\nsaved_entry=id-2\nkernelopts=ro quiet\n###");
  boot = next({});
  EXPECT_EQ(entries_of(boot).front(), "/vmlinuz-2 ro quiet");
  EXPECT_EQ(boot.menu->entries.front().initrds.size(), 1U);
}

TEST_F(boot_menu_test, a_missing_file_of_the_default_entry_is_an_error) {
  write("boot/grub/grub.cfg", "background_image /a.png\n" + two_kernels);
  fs::remove(folder_.path() / "boot/initrd-2");
  EXPECT_THAT(describe({script}).failure().message, testing::HasSubstr("initrd-2"));
}

TEST(grub_menu_entries, arguments_are_expanded_and_quoted_as_grub_does) {
  const auto listed = list_grub_script("set more=\"a  b\"\nif true; then linux /k $more \"x=1 2\" "
                                       "$none\"$more\"; initrd /i; else linuxefi /l; fi\n",
                                       {});
  ASSERT_EQ(listed.kernels.size(), 2U);
  EXPECT_EQ(listed.kernels[0].arguments, "a b \"x=1 2\" \"a  b\"");
  EXPECT_THAT(listed.kernels[0].initrds, ElementsAre("/i"));
  EXPECT_TRUE(listed.kernels[1].initrds.empty());
}

TEST(grub_menu_entries, a_variable_that_doubles_stays_small) {
  std::string text = "set a=x\n";
  for (int i = 0; i < 100; ++i)
    text += "set a=$a$a\n";
  EXPECT_LE(list_grub_script(text, {}).variables.at("a").size(), 2 * rule_text_bytes_max);
}

} // namespace
} // namespace custos::bootloader

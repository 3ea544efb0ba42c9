// Logs of real boots: scripts with the same constructs as on those machines have to measure the
// same texts. The entries of menus are in the logs.

#include "adapters/bootloader/last_boot.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/eventlog/writer.hpp"
#include "tests/unit/adapters/bootloader/memory_disk.hpp"
#include "tests/unit/test_data.hpp"

#include <gtest/gtest.h>

namespace custos::bootloader {
namespace {

using namespace test;
using custos::test::read_data;

constexpr std::string_view command = "grub_cmd: ";

constexpr std::string_view beginning = R"(
if [ -s $prefix/grubenv ]; then
  set have_grubenv=true
  load_env
fi
)";

constexpr std::string_view identifiers = R"(
if [ x"${feature_menuentry_id}" = xy ]; then
  menuentry_id_option="--id"
else
  menuentry_id_option=""
fi
export menuentry_id_option
if [ "${prev_saved_entry}" ]; then
  save_env saved_entry
fi
function load_video {
  if [ x$feature_all_video_module = xy ]; then
    insmod all_video
  else
    insmod efi_gop
  fi
}
)";

constexpr std::string_view own_entries = R"(
if [ -f  ${config_directory}/custom.cfg ]; then
  source ${config_directory}/custom.cfg
elif [ -z "${config_directory}" -a -f  $prefix/custom.cfg ]; then
  source $prefix/custom.cfg
fi
)";

constexpr std::string_view debian_default = R"(
if [ "${next_entry}" ] ; then
   set default="${next_entry}"
   set next_entry=
   save_env next_entry
else
   set default="${saved_entry}"
fi
)";

constexpr std::string_view debian_menu = R"(
terminal_input console
terminal_output console
if [ "${recordfail}" = 1 ] ; then
  set timeout=30
else
  if [ x$feature_timeout_style = xy ] ; then
    set timeout_style=menu
    set timeout=0
  fi
fi
set menu_color_normal=cyan/blue
set menu_color_highlight=white/blue
set linux_gfx_mode=
export linux_gfx_mode
)";

constexpr std::string_view ubuntu_default = R"(
if [ "${initrdfail}" = 2 ]; then
   set initrdfail=
elif [ "${initrdfail}" = 1 ]; then
   set next_entry="${prev_entry}"
fi
if [ "${next_entry}" ] ; then
   set default="${next_entry}"
else
   set default="0"
fi
)";

constexpr std::string_view ubuntu_menu = R"(
function recordfail {
  set recordfail=1
  if [ -n "${have_grubenv}" ]; then if [ -z "${boot_once}" ]; then save_env recordfail; fi; fi
}
if [ x$feature_default_font_path = xy ] ; then
   font=unicode
fi
if loadfont $font ; then
  set gfxmode=auto
  load_video
  insmod gfxterm
  set locale_dir=$prefix/locale
  set lang=en_US
  insmod gettext
fi
terminal_output gfxterm
if [ "${recordfail}" = 1 ] ; then
  set timeout=30
elif [ x$feature_timeout_style = xy ] ; then
  set timeout_style=hidden
  set timeout=0
fi
set menu_color_normal=white/black
set menu_color_highlight=black/light-gray
function gfxmode {
	set gfxpayload="${1}"
	if [ "${1}" = "keep" ]; then
		set vt_handoff=vt.handoff=7
	else
		set vt_handoff=
	fi
}
if [ "${recordfail}" != 1 ]; then
  if [ -e ${prefix}/gfxblacklist.txt ]; then
    if [ ${grub_platform} != pc ]; then
      set linux_gfx_mode=keep
    else
      hwmatch ${prefix}/gfxblacklist.txt 3
    fi
  else
    set linux_gfx_mode=keep
  fi
fi
export linux_gfx_mode
)";

/// "menuentry Debian GNU/Linux --id a {...}" -> "menuentry 'Debian GNU/Linux' --id a {...}"
std::string as_script(std::string_view measured) {
  const auto title = measured.find(' ') + 1;
  const auto options = measured.find(" --", title);
  return std::string(measured.substr(0, title)) + "'" +
         std::string(measured.substr(title, options - title)) + "'" +
         std::string(measured.substr(options)) + "\n";
}

class recorded_boot {
public:
  explicit recorded_boot(const std::string& file)
      : octets_(read_data(file)), log_(eventlog::parse(octets_).value()) {
    auto last = read_grub_boot(log_);
    EXPECT_TRUE(last) << last.failure().message;
    if (last)
      last_ = *std::move(last);
    bool in_menu = false;
    for (std::size_t i = last_.first; i < log_.events.size(); ++i) {
      const auto& e = log_.events[i];
      const auto text = text_of_ipl(e);
      if (text.empty() || e.pcr == 14)
        continue;
      logged_.emplace_back(e.pcr, text);
      if (e.pcr == files_pcr)
        disk_.files[text[0] == '(' ? text : last_.places.boot_device + text] = "x";
      in_menu = in_menu || text.starts_with("grub_cmd: setparams ");
      const auto words = std::string_view(text).substr(std::min(command.size(), text.size()));
      if (!in_menu && (words.starts_with("menuentry ") || words.starts_with("submenu ")))
        entries_ += as_script(words);
    }
  }

  /// With these scripts on the ESP and in /boot, GRUB measures what it did.
  void is_measured_by(std::string_view before, std::string_view search_hint,
                      const std::string& environment) {
    const auto folder = last_.places.boot_device + last_.places.boot_path + "/grub/";
    disk_.files[last_.facts.config] = "search.fs_uuid " + last_.facts.devices.begin()->first +
                                      " root" + std::string(search_hint) + "\nset prefix=($root)'" +
                                      last_.places.boot_path +
                                      "/grub'\nconfigfile $prefix/grub.cfg\n";
    disk_.files[folder + "grub.cfg"] = std::string(before) + entries_ + std::string(own_entries);
    disk_.files[folder + "gfxblacklist.txt"] = "x";
    disk_.files[folder + "grubenv"] = "# GRUB Environment Block\n" + environment;
    const auto events = run_grub(disk_, last_.facts);
    ASSERT_TRUE(events) << events.failure().message;
    std::vector<std::pair<std::uint32_t, std::string>> predicted;
    std::size_t programs = 0;
    for (const auto& e : *events)
      if (e.pcr == programs_pcr)
        ++programs;
      else
        predicted.emplace_back(e.pcr, e.text);
    EXPECT_EQ(predicted, logged_);
    EXPECT_EQ(programs, last_.facts.kernel_events);
  }

  [[nodiscard]] const last_grub_boot& last() const { return last_; }

private:
  bytes octets_;
  eventlog::parsed_log log_;
  last_grub_boot last_;
  std::vector<std::pair<std::uint32_t, std::string>> logged_;
  std::string entries_;
  memory_disk disk_;
};

std::string joined(std::initializer_list<std::string_view> parts) {
  std::string out;
  for (const auto part : parts)
    out += part;
  return out;
}

TEST(recorded_boots, tell_where_grub_finds_its_files) {
  const recorded_boot debian("attestation/machines/debian-12/boot.bin");
  EXPECT_EQ(debian.last().facts.config, "(hd0,gpt1)/EFI/debian/grub.cfg");
  EXPECT_EQ(debian.last().places.esp_device, "(hd0,gpt1)");
  EXPECT_EQ(debian.last().places.boot_device, "(hd0,gpt2)");
  EXPECT_EQ(debian.last().places.boot_path, "/boot");
  EXPECT_EQ(debian.last().facts.kernel_events, 2U);
  EXPECT_EQ(debian.last().facts.lists.size(), 4U);
  EXPECT_EQ(
      debian.last().facts.devices,
      (std::map<std::string, std::string>{{"c0570500-0000-4000-8000-000000000003", "hd0,gpt2"}}));
}

// These are the steps of Ubuntu 24.04 with /boot on a partition of its own.
TEST(recorded_boots, show_loaded_modules_and_support_for_firmware_setup) {
  eventlog::writer log(std::vector{crypto::hash_alg::sha256});
  for (const std::string text :
       {"(hd0,gpt1)/EFI/ubuntu/grub.cfg", "(hd0,gpt1)/EFI/ubuntu/grub.cfg",
        "grub_cmd: search.fs_uuid 1234 root", "grub_cmd: set prefix=(hd0,gpt2)/grub",
        "(hd0,gpt2)/grub/x86_64-efi/command.lst", "grub_cmd: configfile (hd0,gpt2)/grub/grub.cfg",
        "(hd0,gpt2)/grub/grub.cfg", "grub_cmd: insmod bli", "(hd0,gpt2)/grub/x86_64-efi/bli.mod",
        "grub_cmd: fwsetup --is-supported", "grub_cmd: [ 1 = 0 ]", "grub_cmd: linux /vmlinuz ro",
        "/vmlinuz", "kernel_cmdline: /vmlinuz ro"})
    log.add_hashed(text.find(": ") == std::string::npos ? files_pcr : commands_pcr,
                   eventlog::event_type::ipl, as_bytes(text + '\0'));
  const auto last = read_grub_boot(eventlog::parse(log.log()).value());
  ASSERT_TRUE(last) << last.failure().message;
  EXPECT_EQ(last->places.boot_path, "");
  EXPECT_EQ(last->facts.kernel_events, 0U);
  EXPECT_EQ(last->facts.firmware_setup, "1");
  EXPECT_EQ(last->facts.modules.at("bli"), std::vector<std::string>{"/x86_64-efi/bli.mod"});
}

TEST(recorded_boots, of_debian_12_are_measured_by_scripts_like_theirs) {
  const auto script = joined({beginning, debian_default, identifiers, debian_menu});
  for (const auto* const machine : {"debian-12", "debian-12-command-line"})
    recorded_boot("attestation/machines/" + std::string(machine) + "/boot.bin")
        .is_measured_by(script, "", "");
}

TEST(recorded_boots, of_an_entry_that_was_chosen_go_through_its_menu) {
  const std::string id = "c0570500-0000-4000-8000-000000000003";
  recorded_boot("attestation/machines/debian-12-other-kernel/boot.bin")
      .is_measured_by(joined({beginning, debian_default, identifiers, debian_menu}), "",
                      "saved_entry=gnulinux-advanced-" + id +
                          ">gnulinux-6.1.0-59-cloud-amd64-advanced-" + id + "\n");
}

TEST(recorded_boots, of_ubuntu_are_measured_by_scripts_like_theirs) {
  recorded_boot("servers-and-tpms/firmware/supermicro-h12ssl.bin")
      .is_measured_by(joined({beginning, ubuntu_default, identifiers, ubuntu_menu}), " hd0,gpt2",
                      "");
}

TEST(recorded_boots, without_scripts_of_grub_are_not_known) {
  for (const auto* const name : {"eventlogs/rhel8-uefi.bin", "machines/debian-13-uki/boot.bin",
                                 "eventlogs/cos-93-amd-sev.bin"}) {
    const auto octets = read_data("attestation/" + std::string(name));
    const auto last = read_grub_boot(eventlog::parse(octets).value());
    ASSERT_FALSE(last) << name;
    EXPECT_EQ(last.failure().code, errc::unsupported);
  }
}

} // namespace
} // namespace custos::bootloader

#include "actors/attestation/explain/boot_parts.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/text/strings.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>
#include <array>

namespace custos::attestation {

namespace {

namespace et = eventlog::event_type;

constexpr std::size_t plain_name_chars_max = 48;
/// What GRUB writes in front of the texts that it measures (eventlog::measured_data).
constexpr std::array<std::string_view, 2> command_prefixes{"grub_cmd: ", "grub_cmd "};
constexpr std::array<std::string_view, 2> kernel_prefixes{"kernel_cmdline: ",
                                                          "grub_kernel_cmdline "};
/// Commands that differ when another kernel is installed or chosen, and do nothing else.
constexpr std::array<std::string_view, 12> menu_commands{
    "menuentry", "submenu",   "setparams", "echo",     "linux",    "linuxefi",
    "initrd",    "initrdefi", "[",         "load_env", "save_env", "blscfg"};

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

bool contains(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

template <class Prefixes>
bool cut_prefix(std::string_view& text, const Prefixes& prefixes) {
  for (const std::string_view prefix : prefixes)
    if (text.starts_with(prefix)) {
      text.remove_prefix(prefix.size());
      return true;
    }
  return false;
}

/// A kernel by its path: vmlinuz, or in a folder of unified kernel images or of systemd-boot.
bool is_kernel_path(std::string_view lower_text) {
  return contains(lower_text, "vmlinuz") || contains(lower_text, "\\linux\\") ||
         lower_text.ends_with("\\linux") || lower_text.ends_with("/linux");
}

/// Programs of PCR 4 in their order. Some boot loaders start the kernel from memory, without a
/// path: it is the kernel if GRUB is among those before, or two others (shim and its successor).
class program_order {
public:
  boot_part next(std::string_view text) {
    const auto path = text::lower_case(text);
    const bool has_path = contains(path, "\\") || contains(path, "/");
    if (is_kernel_path(path) || (!has_path && (saw_grub_ || programs_ >= 2)))
      return boot_part::kernel;
    ++programs_;
    saw_grub_ = saw_grub_ || contains(path, "grub");
    return boot_part::boot_loader;
  }

private:
  std::size_t programs_ = 0;
  bool saw_grub_ = false;
};

boot_part part_of_command(std::string_view text) {
  if (text.empty())
    return boot_part::others; // the log does not show what was measured
  if (cut_prefix(text, kernel_prefixes))
    return boot_part::command_line;
  cut_prefix(text, command_prefixes);
  const auto first = text.substr(0, text.find(' '));
  const bool is_menu = std::ranges::find(menu_commands, first) != menu_commands.end() ||
                       text.starts_with("set default=");
  return is_menu ? boot_part::boot_menu : boot_part::loader_settings;
}

boot_part part_of_file(std::string_view text) {
  const auto path = text::lower_case(text);
  if (path.ends_with(".cfg") || path.ends_with("grubenv") || path.ends_with(".conf"))
    return boot_part::boot_menu;
  if (contains(path, "initrd") || contains(path, "initramfs"))
    return boot_part::initrd;
  if (contains(path, "loadoptions")) // measured by Linux when firmware starts it
    return boot_part::command_line;
  if (is_kernel_path(path) || path.ends_with("kernel"))
    return boot_part::kernel;
  return boot_part::loader_files;
}

/// What systemd-stub measures of a unified kernel image: its sections.
boot_part part_of_section(const boot_event& e) {
  if (et::is_of_os(e.type))
    return boot_part::others;
  if (e.text == ".cmdline")
    return boot_part::command_line;
  return e.text == ".initrd" ? boot_part::initrd : boot_part::kernel;
}

/// PC Client Platform Firmware Profile 1.06, 3.3.4; behind PCR 7 as GRUB, systemd and shim say.
boot_part part_of(const boot_event& e, program_order& programs) {
  switch (e.pcr) {
  case 0:
    return boot_part::firmware;
  case 1:
    return e.type == et::cpu_microcode ? boot_part::microcode : boot_part::firmware_settings;
  case 2:
  case 3:
    return boot_part::option_roms;
  case 4:
    if (e.type == et::efi_action || e.type == et::action || e.type == et::separator)
      return boot_part::others;
    return programs.next(e.text);
  case 5:
    if (e.type == et::efi_gpt_event || e.type == et::efi_gpt_event2)
      return boot_part::partition_table;
    return e.type == et::event_tag ? boot_part::loader_settings : boot_part::others;
  case 7:
    return boot_part::secure_boot;
  case 8:
    return part_of_command(e.text);
  case 9:
    return part_of_file(e.text);
  case 11:
    return part_of_section(e);
  case 12:
    return e.type == et::ipl ? boot_part::command_line : boot_part::others;
  case 14:
    return boot_part::mok_list;
  default:
    return boot_part::others;
  }
}

} // namespace

bool is_systemd_phase(const boot_event& e) {
  constexpr std::array<std::string_view, 6> phases{"enter-initrd", "leave-initrd", "sysinit",
                                                   "ready",        "shutdown",     "final"};
  const auto bank = std::ranges::find(crypto::hash_algs, e.digest.size(), crypto::digest_size);
  return e.pcr == sections_pcr && et::is_of_os(e.type) && bank != crypto::hash_algs.end() &&
         std::ranges::any_of(phases, [&](std::string_view phase) {
           return std::ranges::equal(crypto::digest(*bank, {as_bytes(phase)}), e.digest);
         });
}

std::vector<boot_part> parts_of(std::span<const boot_event> events) {
  program_order programs;
  std::vector<boot_part> out;
  out.reserve(events.size());
  for (const auto& e : events)
    out.push_back(part_of(e, programs));
  return out;
}

/// From the first number with a dot behind it, at the beginning of a word, to the end of the name.
/// Devices, which stand in brackets before the path, may have addresses.
std::string version_in(std::string_view path) {
  path.remove_prefix(path.rfind(')') + 1); // none: npos + 1 is 0
  constexpr std::string_view of_a_version = "0123456789abcdefghijklmnopqrstuvwxyz"
                                            "ABCDEFGHIJKLMNOPQRSTUVWXYZ.+-_~";
  bool begins_word = true;
  for (std::size_t i = 0; i < path.size(); ++i) {
    if (begins_word && is_digit(path[i])) {
      const auto dot = path.find_first_not_of("0123456789", i);
      if (dot != std::string_view::npos && path[dot] == '.' && dot + 1 < path.size() &&
          is_digit(path[dot + 1])) {
        auto out = path.substr(i, path.find_first_not_of(of_a_version, i) - i);
        for (const std::string_view suffix : {".efi", ".EFI", ".img"})
          if (out.ends_with(suffix))
            out.remove_suffix(suffix.size());
        return std::string(out.substr(0, plain_name_chars_max));
      }
    }
    begins_word = of_a_version.find(path[i]) == std::string_view::npos || path[i] == '-';
  }
  return {};
}

kernel_call kernel_call_in(std::string_view text) {
  cut_prefix(text, kernel_prefixes);
  if (!text.starts_with('/') && !text.starts_with('(') && !text.starts_with('"'))
    return {{}, text};
  const auto space = text.find(' ');
  if (space == std::string_view::npos)
    return {text, {}};
  return {text.substr(0, space), text.substr(space + 1)};
}

std::string plain_name(std::string_view name) {
  std::string out(name.substr(0, std::min(plain_name_chars_max, name.find_last_not_of(' ') + 1)));
  std::ranges::replace_if(
      out, [](char c) { return c < 0x20 || c > 0x7E || c == ',' || c == ';' || c == ':'; }, '_');
  return out;
}

} // namespace custos::attestation

// The check of check-boot on the inputs that systemd takes from the firmware, which no image
// checks. The function hide_firmware_inputs in packaging/initramfs/functions hides them at boot.

#include "actors/disks/root/check/boot_checks.hpp"
#include "adapters/files/files.hpp"

#include <algorithm>
#include <array>
#include <filesystem>

namespace custos::root {

namespace {

constexpr const char* inputs_finding = "firmware-inputs";
constexpr const char* firmware_credentials = "credentials in SMBIOS and fw_cfg";
constexpr const char* options_variable =
    "/sys/firmware/efi/efivars/SystemdOptions-8cf2644b-4b0b-428f-9387-6d876050dc67";

/// Returns whether the kernel's own arguments contain the word. The initramfs cannot add to those.
bool has_kernel_argument(const next_initramfs& image, std::string_view word) {
  return std::ranges::find(image.arguments, word) != image.arguments.end();
}

/// Returns whether the kernel's arguments make systemd import no credentials. The last one counts.
bool imports_no_credentials(const next_initramfs& image) {
  constexpr std::string_view name = "systemd.import_credentials=";
  constexpr auto refusals = std::to_array<std::string_view>({"no", "0", "false", "off"});
  std::string_view value;
  for (const std::string_view word : image.arguments)
    if (word.starts_with(name))
      value = word.substr(name.size());
  return std::ranges::find(refusals, value) != refusals.end();
}

bool firmware_passes_credentials() {
  constexpr std::size_t table_bytes_max = std::size_t{16} << 20U;
  std::error_code unreadable;
  if (std::filesystem::exists("/sys/firmware/qemu_fw_cfg/by_name/opt/io.systemd.credentials",
                              unreadable))
    return true;
  // A machine need not have SMBIOS.
  const auto table = files::read_file("/sys/firmware/dmi/tables/DMI", table_bytes_max, "SMBIOS");
  return table && as_text(*table).find("io.systemd.credential") != std::string_view::npos;
}

/// Returns a finding if nothing hides the inputs in the next boot.
std::optional<boot_finding> unhidden_inputs(const next_initramfs& image) {
  const auto effect =
      " lets systemd obey " +
      (imports_no_credentials(image) ? std::string()
                                     : std::string(firmware_credentials) + ", and ") +
      "the EFI variable SystemdOptions if Secure Boot is off. No image checks such input, and it "
      "can run commands as root";
  const auto caller = image.content(image.is_dracut() ? "init" : "scripts/init-bottom/custos");
  if (caller.find("hide_firmware_inputs") == std::string::npos)
    return boot_finding{inputs_finding, check_result::warning, image.name + effect,
                        image.rebuild_advice() + ", with the current custos-host-initramfs", true};
  for (const auto& word : image.arguments)
    if (word.starts_with("rdinit=") && word != "rdinit=/init")
      return boot_finding{inputs_finding, check_result::warning,
                          "the kernel's argument " + word + effect,
                          "Remove it from the boot loader's configuration"};
  return std::nullopt;
}

boot_finding hidden_inputs(const next_initramfs& image) {
  if (has_kernel_argument(image, "systemd.import_credentials=yes") &&
      !imports_no_credentials(image))
    return {inputs_finding, check_result::warning,
            "the kernel's argument systemd.import_credentials=yes lets systemd obey " +
                std::string(firmware_credentials) +
                ". No image checks them, and they can run commands as root",
            "Remove the argument, unless you trust everyone who can configure this machine"};
  return {inputs_finding, check_result::ok,
          "systemd will obey neither " + std::string(firmware_credentials) +
              " nor the EFI variable SystemdOptions"};
}

/// Warns of the inputs that this machine has now, because it may depend on them.
void warn_of_current_inputs(const next_initramfs& image, boot_findings& out) {
  if (!has_kernel_argument(image, "systemd.import_credentials=yes") &&
      firmware_passes_credentials())
    out.push_back({inputs_finding, check_result::warning,
                   "the firmware passes credentials to systemd, which a current initramfs hides",
                   "If the system needs them, put them in /etc/credstore, or add "
                   "systemd.import_credentials=yes to the kernel's arguments"});
  if (std::error_code unreadable; std::filesystem::exists(options_variable, unreadable))
    out.push_back(
        {inputs_finding, check_result::warning,
         "the EFI variable SystemdOptions is set, which a current initramfs hides",
         "Move the options that you need to the kernel's arguments. To delete it, run `v=" +
             std::string(options_variable) + "; umount -q $v; chattr -i $v; rm $v`"});
}

} // namespace

void check_firmware_inputs(const next_initramfs& image, boot_findings& out) {
  out.push_back(unhidden_inputs(image).value_or(hidden_inputs(image)));
  warn_of_current_inputs(image, out);
}

} // namespace custos::root

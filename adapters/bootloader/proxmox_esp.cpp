#include "adapters/bootloader/proxmox_esp.hpp"

#include "adapters/bootloader/last_boot.hpp"
#include "adapters/bootloader/machine_files.hpp"
#include "adapters/files/descriptor.hpp"
#include "adapters/files/files.hpp"

#include <sched.h>
#include <sstream>
#include <sys/mount.h>

namespace custos::bootloader {

namespace {

constexpr const char* proxmox_esp_list = "/etc/kernel/proxmox-boot-uuids";
constexpr const char* proxmox_esp_folder = "/run/custos-esp";
constexpr std::size_t proxmox_esp_list_bytes_max = 65536;

/// Returns false, with the cause in errno, if the device cannot be mounted.
bool mount_privately(const std::string& device) {
  constexpr unsigned long flags = MS_NOSUID | MS_NODEV | MS_NOEXEC | MS_NOATIME;
  // Only this mount is read-only. If the file system were, proxmox-boot-tool could not copy a new
  // kernel to it meanwhile.
  return !files::make_folders(proxmox_esp_folder) && ::unshare(CLONE_NEWNS) == 0 &&
         ::mount(nullptr, "/", nullptr, MS_REC | MS_SLAVE, nullptr) == 0 &&
         ::mount(device.c_str(), proxmox_esp_folder, "vfat", flags, nullptr) == 0 &&
         ::mount(nullptr, proxmox_esp_folder, nullptr, MS_REMOUNT | MS_BIND | MS_RDONLY | flags,
                 nullptr) == 0;
}

} // namespace

std::optional<std::string> booted_proxmox_esp(byte_view last_log, std::string_view listed) {
  const auto log = eventlog::parse(last_log);
  const auto last = log ? read_grub_boot(*log) : log.failure();
  if (!last)
    return std::nullopt;
  std::istringstream words{std::string(listed)};
  for (std::string uuid; words >> uuid;)
    if (const auto found = last->facts.devices.find(uuid);
        found != last->facts.devices.end() && "(" + found->second + ")" == last->places.boot_device)
      return uuid;
  return std::nullopt;
}

result<boot_files> with_proxmox_esp(byte_view last_log, const boot_files& given) {
  std::error_code absent;
  if (given.boot != boot_files().boot || given.esp != boot_files().esp ||
      !std::filesystem::exists(proxmox_esp_list, absent))
    return given;
  CUSTOS_TRY(const auto listed, read_whole(proxmox_esp_list, proxmox_esp_list_bytes_max));
  const auto uuid = booted_proxmox_esp(last_log, as_text(listed));
  if (!uuid)
    return given;
  if (const auto device = "/dev/disk/by-uuid/" + *uuid; !mount_privately(device))
    return make_error(errc::io_failure,
                      "the partition " + device +
                          ", from which this machine has started, cannot be mounted: " +
                          files::reason() + ". As root, see `proxmox-boot-tool status`");
  return boot_files{proxmox_esp_folder, proxmox_esp_folder, given.variables};
}

} // namespace custos::bootloader

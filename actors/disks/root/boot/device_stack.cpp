#include "actors/disks/root/boot/device_stack.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/files/descriptor.hpp"

#include <array>
#include <cerrno>
#include <charconv>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <linux/btrfs.h>
#include <linux/magic.h>
#include <optional>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>
#include <system_error>
#include <unistd.h>
#include <utility>
#include <vector>

namespace custos::root {

namespace {

using sys_path = std::filesystem::path;

constexpr int stack_depth_max = 32;
/// libcryptsetup gives a mapping the UUID CRYPT-LUKS2-<the volume's UUID without dashes>-<name>.
constexpr std::string_view luks2_mapping_prefix = "CRYPT-LUKS2-";
constexpr std::size_t uuid_digits = 32;

/// Returns the first line of a file in /sys, or an empty string if there is no such file.
std::string sys_attribute(const sys_path& file) {
  std::string line;
  std::ifstream in(file);
  std::getline(in, line);
  return line;
}

/// Returns the entries of a folder in /sys, or none if they cannot all be read.
std::vector<sys_path> sys_entries(const sys_path& folder) {
  std::vector<sys_path> out;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(folder, failed), end; !failed && at != end;
       at.increment(failed))
    out.push_back(at->path());
  if (failed)
    out.clear();
  return out;
}

std::string with_uuid_dashes(std::string digits) {
  for (const std::size_t at : {8U, 13U, 18U, 23U})
    digits.insert(at, 1, '-');
  return digits;
}

/// Undoes the \xNN escapes that libdevmapper uses for unusual characters in a name.
std::string unmangled_name(std::string name) {
  for (auto at = name.find("\\x"); at != std::string::npos && at + 4 <= name.size();
       at = name.find("\\x", at + 1)) {
    unsigned char code = 0;
    const char* const digits = name.data() + at + 2;
    if (std::from_chars(digits, digits + 2, code, 16).ptr == digits + 2)
      name.replace(at, 4, 1, static_cast<char>(code));
  }
  return name;
}

std::optional<luks_mapping> luks_mapping_at(const sys_path& device) {
  const auto id = sys_attribute(device / "dm/uuid");
  if (!id.starts_with(luks2_mapping_prefix) ||
      id.size() < luks2_mapping_prefix.size() + uuid_digits)
    return std::nullopt;
  return luks_mapping{unmangled_name(sys_attribute(device / "dm/name")),
                      with_uuid_dashes(id.substr(luks2_mapping_prefix.size(), uuid_digits))};
}

sys_path device_numbered(dev_t number) {
  return "/sys/dev/block/" + std::to_string(major(number)) + ":" + std::to_string(minor(number));
}

/// Returns the devices that a partition, an array or a mapping is made of.
std::vector<sys_path> devices_below(const sys_path& device) {
  if (sys_attribute(device / "partition").empty())
    return sys_entries(device / "slaves");
  return {device.parent_path()};
}

/// Returns the entries in /sys of the devices of an open folder's file system.
std::vector<sys_path> devices_of_file_system(int folder) {
  struct statfs kind {};
  struct stat place {};
  if (::fstatfs(folder, &kind) != 0 || ::fstat(folder, &place) != 0)
    return {};
  if (static_cast<std::uint32_t>(kind.f_type) != BTRFS_SUPER_MAGIC)
    return {device_numbered(place.st_dev)};
  // Btrfs reports a device number of its own, and may have several devices.
  btrfs_ioctl_fs_info_args info{};
  if (::ioctl(folder, BTRFS_IOC_FS_INFO, &info) != 0)
    return {};
  return sys_entries("/sys/fs/btrfs/" + with_uuid_dashes(crypto::hex(byte_view(info.fsid))) +
                     "/devices");
}

result<void> require_devices_on(const std::vector<sys_path>& devices,
                                const std::function<bool(const luks_mapping&)>& accept, int depth,
                                const std::string& above) {
  if (devices.empty() || depth > stack_depth_max)
    return make_error(errc::forbidden, "it is stored on " + above);
  for (const auto& link : devices) {
    std::error_code failed;
    const auto device = std::filesystem::canonical(link, failed);
    if (failed)
      return make_error(errc::forbidden, "it is stored on " + above);
    const auto mapping = luks_mapping_at(device);
    if (mapping && accept(*mapping))
      continue;
    const auto name = device.filename().string();
    auto checked = require_devices_on(devices_below(device), accept, depth + 1, name);
    if (!checked && mapping)
      checked.failure().message += ", through the mapping " + mapping->name;
    CUSTOS_CHECK(checked);
  }
  return {};
}

result<std::vector<sys_path>> devices_of_folder(const std::string& folder) {
  const auto opened = files::open_file(folder, O_RDONLY | O_DIRECTORY);
  if (!opened)
    return make_error(errc::forbidden, folder + " cannot be opened: " + files::reason());
  return devices_of_file_system(opened.get());
}

/// Returns true for an array of md that can run without one of its members. The mirrors of LVM and
/// btrfs do not count: LVM fills the gap with a mapping that fails the check of the root, and btrfs
/// does not mount without the option `degraded`.
bool is_redundant(const sys_path& device) {
  const auto level = sys_attribute(device / "md/level");
  return level.starts_with("raid") && level != "raid0";
}

using mapping_groups = std::vector<std::vector<luks_mapping>>;

mapping_groups groups_below(const std::vector<sys_path>& devices, bool redundant,
                            const std::function<bool(const luks_mapping&)>& accept, int depth) {
  mapping_groups groups;
  for (const auto& link : devices) {
    std::error_code failed;
    const auto device = std::filesystem::canonical(link, failed);
    if (failed || depth > stack_depth_max)
      continue;
    const auto mapping = luks_mapping_at(device);
    mapping_groups found;
    if (mapping && accept(*mapping))
      found.emplace_back().push_back(*mapping);
    else
      found = groups_below(devices_below(device), is_redundant(device), accept, depth + 1);
    for (const auto& group : found) {
      if (groups.empty() || !redundant)
        groups.emplace_back();
      groups.back().insert(groups.back().end(), group.begin(), group.end());
    }
  }
  return groups;
}

} // namespace

result<void> require_stored_on(const std::string& folder,
                               const std::function<bool(const luks_mapping&)>& accept) {
  CUSTOS_TRY(const auto devices, devices_of_folder(folder));
  return require_devices_on(devices, accept, 0, "no block device");
}

result<void> require_device_on(const std::string& device,
                               const std::function<bool(const luks_mapping&)>& accept) {
  struct stat node {};
  if (::stat(device.c_str(), &node) != 0 || !S_ISBLK(node.st_mode))
    return make_error(errc::forbidden, "it is not a block device");
  return require_devices_on({device_numbered(node.st_rdev)}, accept, 0, "an unknown device");
}

std::vector<std::vector<luks_mapping>>
needed_mappings(const std::string& path, const std::function<bool(const luks_mapping&)>& accept) {
  if (struct stat node{}; ::stat(path.c_str(), &node) == 0 && S_ISBLK(node.st_mode))
    return groups_below({device_numbered(node.st_rdev)}, false, accept, 0);
  const auto devices = devices_of_folder(path);
  return devices ? groups_below(*devices, false, accept, 0) : mapping_groups();
}

std::string device_path_of(std::string name) {
  constexpr auto folders_by_tag =
      std::to_array<std::pair<std::string_view, const char*>>({{"UUID=", "uuid"},
                                                               {"LABEL=", "label"},
                                                               {"PARTUUID=", "partuuid"},
                                                               {"PARTLABEL=", "partlabel"}});
  std::erase(name, '"');
  for (const auto& [tag, folder] : folders_by_tag)
    if (name.starts_with(tag))
      return std::string("/dev/disk/by-") + folder + "/" + name.substr(tag.size());
  return name;
}

std::vector<luks_mapping> open_mappings() {
  std::vector<luks_mapping> out;
  for (const auto& device : sys_entries("/sys/devices/virtual/block"))
    if (auto mapping = luks_mapping_at(device))
      out.push_back(*std::move(mapping));
  return out;
}

} // namespace custos::root

#include "runtime/root/device_stack.hpp"

#include "adapters/crypto/crypto.hpp"

#include <cerrno>
#include <charconv>
#include <cstdint>
#include <fcntl.h>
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
    digits.insert(at, "-");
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

/// Returns the entries in /sys of the devices of an open folder's file system.
std::vector<sys_path> devices_of_file_system(int folder) {
  struct statfs kind {};
  struct stat place {};
  if (::fstatfs(folder, &kind) != 0 || ::fstat(folder, &place) != 0)
    return {};
  if (static_cast<std::uint32_t>(kind.f_type) != BTRFS_SUPER_MAGIC)
    return {"/sys/dev/block/" + std::to_string(major(place.st_dev)) + ":" +
            std::to_string(minor(place.st_dev))};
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
    const auto lower = sys_attribute(device / "partition").empty()
                           ? sys_entries(device / "slaves")
                           : std::vector<sys_path>{device.parent_path()};
    const auto name = device.filename().string();
    auto checked = require_devices_on(lower, accept, depth + 1, name);
    if (!checked && mapping)
      checked.failure().message += ", through the mapping " + mapping->name;
    CUSTOS_CHECK(checked);
  }
  return {};
}

} // namespace

result<void> require_stored_on(const std::string& folder,
                               const std::function<bool(const luks_mapping&)>& accept) {
  const int opened = ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (opened < 0)
    return make_error(errc::forbidden,
                      folder + " cannot be opened: " + std::generic_category().message(errno));
  const auto devices = devices_of_file_system(opened);
  ::close(opened);
  return require_devices_on(devices, accept, 0, "no block device");
}

} // namespace custos::root

#pragma once
// Follows a mounted file system down through LVM, RAID and partitions to the LUKS2 mappings that
// it is stored on. It reads only the kernel's view in /sys, never a name or UUID of a file system.

#include "messages/error.hpp"

#include <functional>
#include <string>
#include <vector>

namespace custos::root {

struct luks_mapping {
  std::string name;        ///< The name that it was opened under.
  std::string volume_uuid; ///< The UUID in the header that it was opened with.
};

/// Succeeds if every device of the file system at `folder` leads only to mappings that `accept`
/// returns true for. Otherwise it fails with errc::forbidden and names the first other device.
/// A file system without block devices, such as NFS, ZFS or an overlay, fails too.
result<void> require_stored_on(const std::string& folder,
                               const std::function<bool(const luks_mapping&)>& accept);

/// Does the same for the block device whose node is `device`.
result<void> require_device_on(const std::string& device,
                               const std::function<bool(const luks_mapping&)>& accept);

/// Returns the accepted mappings below the folder or block device at `path`, in groups. It needs
/// at least one mapping of each group: those below a redundant array of md share a group.
std::vector<std::vector<luks_mapping>>
needed_mappings(const std::string& path, const std::function<bool(const luks_mapping&)>& accept);

/// Returns the path of a device that is named by its path, or by a tag such as UUID=.
std::string device_path_of(std::string name);

/// Returns all LUKS2 mappings that are open.
std::vector<luks_mapping> open_mappings();

} // namespace custos::root

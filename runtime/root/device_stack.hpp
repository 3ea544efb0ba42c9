#pragma once
// Follows a mounted file system down through LVM, RAID and partitions to the LUKS2 mappings that
// it is stored on. It reads only the kernel's view in /sys, never a name or UUID of a file system.

#include "messages/error.hpp"

#include <functional>
#include <string>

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

} // namespace custos::root

#pragma once
// Records how the system uses its bound volumes, so that the initramfs knows which of them it can
// start without. `prepare-initramfs` prints the plan, and the hooks store it in the initramfs as
// the file unchecked-mounts, where it is measured.

#include "actors/disks/root/bound_volume.hpp"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace custos::root {

using uuid_set = std::set<std::string>;

struct boot_plan {
  /// Those of / and /usr that are not entirely on bound volumes.
  std::set<std::string> unchecked_mounts;
  /// The system needs at least one volume of each set. The members of a mirror share a set.
  std::vector<uuid_set> needs;
  /// The volumes that did not exist when the plan was made. The initramfs does not wait for them.
  uuid_set absent;
  /// The name that each volume was open under, by UUID.
  std::map<std::string, std::string> mapping_names;
};

/// Returns one line for each fact: "MOUNT", "needs UUID...", "absent UUID" or "mapping UUID NAME".
std::string plan_document(const boot_plan& plan);

/// Parses the lines of plan_document(), and ignores others.
boot_plan read_plan(const std::string& document);

/// Reads the plan of this initramfs. If the file is missing or unreadable, the plan is empty, and
/// so every mount is checked.
boot_plan load_plan(const folders& in);

/// Returns the sets of which at least one volume each must have a key before any key is used.
/// If a mount is unchecked, nothing would notice a system in the place of a missing volume, so
/// every volume is needed. If the plan names no needs, any one volume is enough.
std::vector<uuid_set> needed_volumes(const boot_plan& plan, const boot_settings& settings);

} // namespace custos::root

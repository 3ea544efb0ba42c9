#pragma once
// Warnings of `bind-root` about settings that weaken a binding. None of them makes it fail.

#include "actors/disks/root/bound_volume.hpp"
#include "actors/disks/root/check/boot_findings.hpp"
#include "actors/disks/root/commands.hpp"

#include <string>

namespace custos::root {

/// Warns if the kernel's arguments name the root file system by a UUID or label.
void warn_of_ambiguous_root();

/// Warns if this boot was attested although its initramfs did not mark its end in the TPM,
/// unless the nodes know that. The host cannot know which other boots the nodes accept.
void warn_of_unmarked_boot(const host::agent_address& agent, const folders& in,
                           const std::string& provider);

/// Returns a warning for each key slot that another program unlocks, because a quarantine does not
/// close it. With `skips_clevis` it leaves out the slots of Clevis.
boot_findings other_ways_in(const bound_volume& v, const std::string& crypttab,
                            bool skips_clevis = false);

} // namespace custos::root

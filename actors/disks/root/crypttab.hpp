#pragma once
// Finds settings in crypttab(5) that keep a bound volume from opening at boot.

#include "adapters/luks/volume.hpp"

#include <array>
#include <string>
#include <vector>

namespace custos::root {

/// Returns one sentence for each problem with the volume's entry in `file`, including what to do.
/// A missing entry and an unreadable file are problems, too.
std::vector<std::string> crypttab_problems(const std::string& file, const luks::volume& volume);

/// The agent cannot start before these are mounted.
inline constexpr auto folders_of_agent = std::to_array<const char*>(
    {"/", "/usr", "/etc/custos", "/tmp", "/var", "/var/lib", "/var/tmp", "/var/lib/custos-host"});

/// Returns whether `file` has an entry for a data volume. Fails if that entry, or the volume's line
/// in the fstab in the same folder, keeps the plug-in from opening the volume at boot.
result<bool> check_data_entry(const std::string& file, const luks::volume& volume);

enum class boot_use : std::uint8_t { none, optional, required };
/// Returns whether `file` or the fstab beside it uses the volume at boot, and whether the boot goes
/// on without it.
boot_use use_at_boot(const std::string& file, const std::string& uuid, const std::string& device);

/// Returns the key file that systemd would try on the volume, or an empty text if none exists.
std::string key_file_at_boot(const std::string& file, const luks::volume& volume);

} // namespace custos::root

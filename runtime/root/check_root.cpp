// The check that the system about to start is stored on verified volumes. `prepare-initramfs`
// decides which mounts can be checked, and `check-root` checks them at boot.

#include "adapters/luks/metadata.hpp"
#include "runtime/exit_codes.hpp"
#include "runtime/files.hpp"
#include "runtime/root/bound_volume.hpp"
#include "runtime/root/device_stack.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>
#include <functional>
#include <iostream>

namespace custos::root {

namespace {

constexpr auto system_mounts = std::to_array<std::string_view>({"/", "/usr"});
constexpr std::size_t mount_record_bytes_max = 256;

/// Returns false for a /usr that is missing or a link, which is then part of the root file system.
bool can_be_mount(const std::string& root_dir, std::string_view mount) {
  std::error_code unreadable;
  const auto type =
      std::filesystem::symlink_status(root_dir + std::string(mount), unreadable).type();
  return mount == "/" || (type != std::filesystem::file_type::symlink &&
                          type != std::filesystem::file_type::not_found);
}

result<void> require_mount_on(const std::string& root_dir, std::string_view mount,
                              const std::function<bool(const luks_mapping&)>& accept) {
  if (!can_be_mount(root_dir, mount))
    return {};
  return require_stored_on(root_dir + std::string(mount), accept);
}

/// Compares UUIDs without regard to case. Any disk can claim any UUID.
bool has_uuid(const luks_mapping& mapping, std::string_view uuid) {
  return std::ranges::equal(mapping.volume_uuid, uuid, [](unsigned char a, unsigned char b) {
    return std::tolower(a) == std::tolower(b);
  });
}

/// Returns true if the initramfs itself opened this mapping, with a verified header.
bool was_opened_verified(const folders& in, const luks_mapping& mapping) {
  const auto uuid =
      runtime::read_octet_file(in.run + "/opened/" + mapping.name, mount_record_bytes_max);
  return uuid && has_uuid(mapping, *uuid);
}

result<std::string> current_layout(const folders& in, const std::string& uuid) {
  CUSTOS_TRY(const auto volume, luks::volume::open(in.volumes + "/" + uuid));
  CUSTOS_TRY(auto layout, volume.layout());
  if (!layout.is_standard)
    say("warning: " + uuid +
        " has an unusual layout, which is trusted from now on: " + layout.segment +
        ". If you did not format it that way, its header was changed: restore it before you "
        "reboot");
  return std::move(layout.segment);
}

/// Records the layout of each volume that was bound without one. It is recorded only once, so that
/// a later change to the header is not accepted by making a new initramfs.
void record_missing_layouts(const folders& in, boot_settings& settings) {
  bool changed = false;
  for (auto& [uuid, known] : settings.volumes) {
    if (!known.layout.empty())
      continue;
    if (auto layout = current_layout(in, uuid)) {
      known.layout = *std::move(layout);
      changed = true;
    } else {
      say("warning: the layout of " + uuid + " cannot be recorded: " + layout.failure().message);
    }
  }
  if (!changed)
    return;
  if (const auto saved = save_settings(in, settings); !saved)
    say("warning: the layouts of the volumes cannot be recorded: " + saved.failure().message);
}

} // namespace

result<int> prepare_initramfs(const folders& in, const std::string& root_dir) {
  CUSTOS_TRY(auto settings, load_settings(in));
  record_missing_layouts(in, settings);
  const auto is_bound = [&settings](const luks_mapping& mapping) {
    return std::ranges::any_of(settings.volumes,
                               [&mapping](const auto& v) { return has_uuid(mapping, v.first); });
  };
  // An unchecked root decides what is mounted at /usr, so checking /usr would then prove nothing.
  bool unchecked = false;
  for (const auto mount : system_mounts) {
    const auto stored = require_mount_on(root_dir, mount, is_bound);
    unchecked = unchecked || !stored;
    if (unchecked)
      std::cout << mount << "\n";
    if (stored)
      continue;
    say("warning: " + std::string(mount) +
        " is not entirely on bound volumes: " + stored.failure().message +
        ". The initramfs cannot check it, so a system put in its place would find the bound "
        "volumes open. Bind every volume below it");
  }
  if (!std::cout.flush())
    return make_error(errc::storage_failure, "standard output cannot be written");
  return runtime::exit_ok;
}

result<int> check_root(const folders& in, const std::string& root_dir) {
  // If the list is missing or unreadable, no mount is exempt.
  const auto list =
      runtime::read_octet_file(in.settings + "/unchecked-mounts", mount_record_bytes_max);
  const auto exempt = "\n" + (list ? *list : std::string());
  for (const auto mount : system_mounts) {
    if (exempt.find("\n" + std::string(mount) + "\n") != std::string::npos)
      continue;
    const auto stored = require_mount_on(
        root_dir, mount, [&in](const luks_mapping& m) { return was_opened_verified(in, m); });
    if (!stored) {
      say(std::string(mount) + " is not on a verified volume: " + stored.failure().message);
      return runtime::exit_denied;
    }
  }
  return runtime::exit_ok;
}

} // namespace custos::root

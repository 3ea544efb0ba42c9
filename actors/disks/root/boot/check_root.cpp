// The check that the system about to start is stored on verified volumes. `prepare-initramfs`
// decides which mounts can be checked, and `check-root` checks them at boot.

#include "actors/disks/root/boot/boot_plan.hpp"
#include "actors/disks/root/boot/device_stack.hpp"
#include "actors/disks/root/bound_volume.hpp"
#include "actors/disks/root/check/boot_checks.hpp"
#include "actors/disks/root/check/stale_initramfs.hpp"
#include "adapters/files/files.hpp"
#include "adapters/luks/metadata.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>
#include <functional>
#include <iostream>
#include <memory>
#include <mntent.h>
#include <optional>
#include <set>
#include <utility>
#include <vector>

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
  return text::lower_case(mapping.volume_uuid) == text::lower_case(uuid);
}

/// Returns true if the initramfs itself opened this mapping, with a verified header.
bool was_opened_verified(const folders& in, const luks_mapping& mapping) {
  const auto uuid =
      files::read_octet_file(in.run + "/opened/" + mapping.name, mount_record_bytes_max);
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

/// Returns the UUID under which the settings list the volume of `mapping`, if they do.
std::optional<std::string> bound_uuid(const boot_settings& settings, const luks_mapping& mapping) {
  for (const auto& [uuid, known] : settings.volumes)
    if (has_uuid(mapping, uuid))
      return uuid;
  return std::nullopt;
}

/// Returns /, /usr, and the local mounts and swap devices that fstab does not mark as optional.
/// Swap that is named by a mapping in `plan` is left out, because the initramfs reserves that name.
std::set<std::string> essential_paths(const std::string& root_dir, const boot_plan& plan) {
  std::set<std::string> paths{root_dir + "/"};
  if (can_be_mount(root_dir, "/usr"))
    paths.insert(root_dir + "/usr");
  const auto close_table = [](FILE* file) { ::endmntent(file); };
  const std::unique_ptr<FILE, decltype(close_table)> fstab(
      ::setmntent((root_dir + "/etc/fstab").c_str(), "re"), close_table);
  while (const auto* entry = fstab ? ::getmntent(fstab.get()) : nullptr) {
    const std::string_view type = entry->mnt_type;
    // A look at a network file system can hang.
    const bool remote = type.starts_with("nfs") || type.starts_with("fuse.") || type == "cifs";
    const bool optional = std::ranges::any_of(
        std::array{"nofail", "noauto", "_netdev", "x-systemd.automount"},
        [entry](const char* option) { return ::hasmntopt(entry, option) != nullptr; });
    const bool reserved = std::ranges::any_of(plan.mapping_names, [entry](const auto& mapping) {
      return "/dev/mapper/" + mapping.second == entry->mnt_fsname;
    });
    if (remote || optional)
      continue;
    if (type == "swap" && !reserved)
      paths.insert(device_path_of(entry->mnt_fsname));
    else if (entry->mnt_dir[0] == '/')
      paths.insert(root_dir + entry->mnt_dir);
  }
  return paths;
}

/// Returns a plan with everything but the unchecked mounts.
boot_plan plan_volumes(const folders& in, const boot_settings& settings,
                       const std::string& root_dir) {
  const auto is_bound = [&settings](const luks_mapping& mapping) {
    return bound_uuid(settings, mapping).has_value();
  };
  boot_plan plan;
  for (const auto& mapping : open_mappings())
    if (const auto uuid = bound_uuid(settings, mapping))
      plan.mapping_names[*uuid] = mapping.name;
  std::set<uuid_set> needs;
  for (const auto& path : essential_paths(root_dir, plan))
    for (const auto& group : needed_mappings(path, is_bound)) {
      uuid_set one_of;
      for (const auto& mapping : group)
        if (const auto uuid = bound_uuid(settings, mapping))
          one_of.insert(*uuid);
      needs.insert(std::move(one_of));
    }
  plan.needs.assign(needs.begin(), needs.end());
  for (const auto& [uuid, known] : settings.volumes)
    if (std::error_code failed; !plan.mapping_names.contains(uuid) &&
                                !std::filesystem::exists(in.volumes + "/" + uuid, failed))
      plan.absent.insert(uuid);
  // In a chroot without udev, every volume seems to be absent.
  if (plan.absent.size() == settings.volumes.size())
    plan.absent.clear();
  return plan;
}

} // namespace

result<int> prepare_initramfs(const folders& in, const std::string& root_dir) {
  CUSTOS_TRY(const auto lock, lock_settings(in));
  CUSTOS_TRY(auto settings, load_settings(in));
  record_missing_layouts(in, settings);
  const auto is_bound = [&settings](const luks_mapping& mapping) {
    return bound_uuid(settings, mapping).has_value();
  };
  auto plan = plan_volumes(in, settings, root_dir);
  // An unchecked root decides what is mounted at /usr, so checking /usr would then prove nothing.
  bool unchecked = false;
  for (const auto mount : system_mounts) {
    const auto stored = require_mount_on(root_dir, mount, is_bound);
    unchecked = unchecked || !stored;
    if (unchecked)
      plan.unchecked_mounts.emplace(mount);
    if (stored)
      continue;
    say("warning: " + std::string(mount) +
        " is not entirely on bound volumes: " + stored.failure().message +
        ". The initramfs cannot check it, so a system put in its place would find the bound "
        "volumes open. Bind every volume below it");
  }
  if (!(std::cout << plan_document(plan)).flush())
    return make_error(errc::storage_failure, "standard output cannot be written");
  note_new_initramfs(in);
  return runtime::exit_ok;
}

result<int> check_root(const folders& in, const std::string& root_dir) {
  const auto plan = load_plan(in);
  for (const auto mount : system_mounts) {
    if (plan.unchecked_mounts.contains(std::string(mount)))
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

void check_system_mounts(const next_initramfs& image, const boot_settings& settings,
                         boot_findings& out) {
  constexpr std::string_view plan_file = "etc/custos/root/unchecked-mounts";
  if (!image.has("etc/custos/root/initramfs.json") ||
      (!image.has(plan_file) && image.is_from_earlier_release()))
    return; // Such an initramfs checks no mounts.
  const auto plan = read_plan(image.content(plan_file));
  for (const auto mount : system_mounts) {
    if (plan.unchecked_mounts.contains(std::string(mount)))
      continue;
    const auto stored = require_mount_on("/", mount, [&settings](const luks_mapping& mapping) {
      return bound_uuid(settings, mapping).has_value();
    });
    if (!stored)
      return out.push_back(
          {"volumes", check_result::failed,
           "the initramfs would refuse " + std::string(mount) +
               ", which is not entirely on bound volumes: " + stored.failure().message,
           "Bind every volume below it. " + image.rebuild_advice(), true});
  }
}

result<int> check_device(const folders& in, const std::string& device) {
  const auto stored = require_device_on(
      device, [&in](const luks_mapping& m) { return was_opened_verified(in, m); });
  if (stored)
    return runtime::exit_ok;
  say(device + " is not on a verified volume: " + stored.failure().message);
  return runtime::exit_denied;
}

} // namespace custos::root

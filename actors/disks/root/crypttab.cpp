#include "actors/disks/root/crypttab.hpp"

#include "actors/disks/root/boot/device_stack.hpp"
#include "adapters/files/files.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>
#include <map>
#include <sstream>
#include <string_view>
#include <utility>

namespace custos::root {

namespace {

constexpr std::size_t crypttab_bytes_max = 1U << 20U;

struct crypttab_entry {
  std::string name;
  std::string source;
  std::string key;
  std::map<std::string, std::string> options;
};

constexpr std::string_view is_not_luks = "the volume is not opened as LUKS. Remove the option";
constexpr std::string_view destroys_data =
    "the volume's data is overwritten when it is opened. Remove the option";
constexpr std::string_view cuts_typed_key =
    "only a part of a typed key may be used, so the recovery key can fail at the prompt";
constexpr std::string_view limits_slot =
    "the prompt tries only that key slot, and refuses the recovery key. Remove the option";

/// The options that matter, each with its effect. The key from Custos ignores those about keys.
constexpr auto crypttab_effects = std::to_array<std::pair<std::string_view, std::string_view>>(
    {{"plain", is_not_luks},
     {"tcrypt", is_not_luks},
     {"bitlk", is_not_luks},
     {"fvault2", is_not_luks},
     {"swap", destroys_data},
     {"tmp", destroys_data},
     {"noauto", "dracut does not open the volume at boot. With dracut, remove the option"},
     {"header", "the volume opens by itself only with initramfs-tools, and only if the header is "
                "on a device of its own"},
     {"key-slot", limits_slot},
     {"keyslot", limits_slot},
     {"keyfile-size", cuts_typed_key},
     {"keyfile-offset", cuts_typed_key},
     {"keyscript", "that script runs instead of the prompt for the recovery key"},
     {"headless", "there is no prompt for the recovery key. Remove the option"}});

crypttab_entry read_crypttab_line(const std::string& line) {
  crypttab_entry out;
  std::string options;
  std::istringstream(line) >> out.name >> out.source >> out.key >> options;
  std::istringstream list(options);
  for (std::string option; std::getline(list, option, ',');) {
    const auto equals = option.find('=');
    out.options[option.substr(0, equals)] =
        equals == std::string::npos ? "" : option.substr(equals + 1);
  }
  return out;
}

/// Returns the path for a path or for a tag such as UUID=….
std::string path_of_source(std::string source) {
  std::erase(source, '"');
  if (const auto equals = source.find('='); equals != std::string::npos && source[0] != '/')
    source = "/dev/disk/by-" + text::lower_case(source.substr(0, equals)) + "/" +
             source.substr(equals + 1);
  return source;
}

/// Returns true if `given`, a path or a tag, names the volume.
bool names_volume(const std::string& given, const std::string& uuid, const std::string& device) {
  const auto source = path_of_source(given);
  if (text::lower_case(source) == "/dev/disk/by-uuid/" + text::lower_case(uuid))
    return true;
  std::error_code absent;
  const auto path = std::filesystem::canonical(source, absent);
  return !absent && path == std::filesystem::canonical(device, absent);
}

std::vector<std::string> problems_of_entry(const std::string& file, const crypttab_entry& entry) {
  std::vector<std::string> out;
  const auto start = "the entry " + entry.name + " in " + file + " has ";
  for (const auto& [option, effect] : crypttab_effects) {
    const auto found = entry.options.find(std::string(option));
    if (found != entry.options.end() && found->second != "false" && found->second != "no")
      out.push_back(start + "the option " + found->first + ": " + std::string(effect));
  }
  if (!entry.key.empty() && entry.key != "none" && entry.key != "-" &&
      !entry.options.contains("keyscript"))
    out.push_back(start + "the key file " + entry.key +
                  ": it opens the volume without attestation, and initramfs-tools does not ask "
                  "for the recovery key. Replace it with none");
  return out;
}

std::optional<crypttab_entry> find_crypttab_entry(const result<std::string>& text,
                                                  const std::string& uuid,
                                                  const std::string& device) {
  std::istringstream lines(text ? *text : std::string());
  for (std::string line; std::getline(lines, line);) {
    auto entry = read_crypttab_line(line);
    if (entry.source.empty() || entry.name.starts_with('#'))
      continue;
    const auto header = entry.options.find("header");
    if (names_volume(entry.source, uuid, device) ||
        (header != entry.options.end() && names_volume(header->second, uuid, device)))
      return entry;
  }
  return std::nullopt;
}

boot_use use_by_options(const std::map<std::string, std::string>& options) {
  if (options.contains("noauto"))
    return boot_use::none;
  return options.contains("nofail") ? boot_use::optional : boot_use::required;
}

struct volume_mount {
  std::string source, folder;
  bool is_certain; ///< Otherwise the device is absent, and may be inside the closed volume.
  bool waits_for_agent;
  boot_use use;
};

std::string fstab_beside(const std::string& crypttab) {
  return std::filesystem::path(crypttab).replace_filename("fstab");
}

/// Returns the lines of the fstab that mount the volume, or LVM or RAID inside it. `name` is empty
/// if crypttab lacks the volume.
std::vector<volume_mount> mounts_of_volume(const std::string& fstab, const std::string& name,
                                           const std::string& uuid) {
  std::error_code absent;
  const auto resolved = [&absent](const std::string& source) {
    return std::filesystem::weakly_canonical(path_of_source(source), absent);
  };
  const auto is_volume = [&](const luks_mapping& one) {
    return one.name == name || one.volume_uuid == uuid;
  };
  const auto mapping = name.empty() ? std::filesystem::path() : resolved("/dev/mapper/" + name);
  const bool is_open = std::filesystem::exists(mapping, absent);
  const auto text = files::read_octet_file(fstab, crypttab_bytes_max);
  std::istringstream lines(text ? *text : std::string());
  std::vector<volume_mount> out;
  for (std::string line; std::getline(lines, line);) {
    // An fstab has its options in the fourth column too.
    const auto [source, folder, type, options] = read_crypttab_line(line);
    if (!path_of_source(source).starts_with("/dev/") || source.starts_with('#'))
      continue;
    const auto device = resolved(source);
    const auto use = use_by_options(options);
    const bool is_certain = device == mapping || !needed_mappings(device, is_volume).empty();
    if (is_certain || (use == boot_use::required && folder != "/" && !is_open &&
                       !std::filesystem::exists(device, absent)))
      out.push_back(
          {source, folder, is_certain, options.contains("_netdev") || use == boot_use::none, use});
  }
  return out;
}

/// Fails if the boot needs this mount before the agent can start.
result<void> check_data_mount(const std::string& fstab, const volume_mount& mount) {
  const auto message = fstab + " mounts the volume at " + mount.folder;
  if (mount.is_certain && std::ranges::count(folders_of_agent, mount.folder) != 0)
    return make_error(errc::invalid_argument,
                      message + ", which the agent needs. Use `custos-host bind-root` instead");
  if (mount.waits_for_agent)
    return {};
  return make_error(errc::invalid_argument,
                    mount.is_certain
                        ? message + " before the agent can start. Add the option _netdev there"
                        : fstab + " mounts " + mount.source +
                              ", which may be inside the closed volume. Open the volume, or add "
                              "the option _netdev there");
}

} // namespace

result<bool> check_data_entry(const std::string& file, const luks::volume& volume) {
  const auto entry = find_crypttab_entry(files::read_octet_file(file, crypttab_bytes_max),
                                         volume.uuid(), volume.device());
  if (!entry)
    return false;
  const auto has = [&entry](const char* option) { return entry->options.contains(option); };
  const auto problem = [&](const std::string& text) {
    return make_error(errc::invalid_argument, "the entry " + entry->name + " in " + file + text);
  };
  if (!entry->key.empty() && entry->key != "none" && entry->key != "-")
    return problem(" has the key file " + entry->key +
                   ", so systemd does not ask Custos. Replace it with none");
  for (const char* const option : {"initramfs", "x-initrd.attach", "tpm2-measure-pcr"})
    if (has(option))
      return problem(
          std::string(" has the option ") + option +
          ", which the plug-in does not support. Remove it, or use `custos-host bind-root`");
  for (const auto& [option, effect] : crypttab_effects)
    if ((effect == is_not_luks || effect == destroys_data) &&
        entry->options.contains(std::string(option)))
      return problem(" has the option " + std::string(option) + ": " + std::string(effect));
  if (!has("_netdev") && !has("noauto"))
    return problem(" lacks the option _netdev, so the boot needs the volume before the agent can "
                   "start. Add that option there and in /etc/fstab");
  const auto fstab = fstab_beside(file);
  for (const auto& mount : mounts_of_volume(fstab, entry->name, volume.uuid()))
    CUSTOS_CHECK(check_data_mount(fstab, mount));
  return true;
}

std::vector<std::string> crypttab_problems(const std::string& file, const luks::volume& volume) {
  const auto text = files::read_octet_file(file, crypttab_bytes_max);
  if (const auto entry = find_crypttab_entry(text, volume.uuid(), volume.device()))
    return problems_of_entry(file, *entry);
  return {file + (text ? " has no entry for " : " cannot be read, and needs an entry for ") +
          volume.device() +
          ". Unless the kernel's arguments name the volume, the initramfs does not open it. Add "
          "the line `NAME UUID=" +
          volume.uuid() + " none luks,initramfs`"};
}

boot_use use_at_boot(const std::string& file, const std::string& uuid, const std::string& device) {
  const auto entry =
      find_crypttab_entry(files::read_octet_file(file, crypttab_bytes_max), uuid, device);
  auto out = entry ? use_by_options(entry->options) : boot_use::none;
  for (const auto& mount : mounts_of_volume(fstab_beside(file), entry ? entry->name : "", uuid))
    out = std::max(out, mount.use);
  return out;
}

std::string key_file_at_boot(const std::string& file, const luks::volume& volume) {
  const auto entry = find_crypttab_entry(files::read_octet_file(file, crypttab_bytes_max),
                                         volume.uuid(), volume.device());
  if (!entry || entry->options.contains("keyscript"))
    return "";
  const auto key =
      entry->key.starts_with('/') ? entry->key : "/etc/cryptsetup-keys.d/" + entry->name + ".key";
  std::error_code absent;
  return std::filesystem::is_regular_file(key, absent) ? key : "";
}

} // namespace custos::root

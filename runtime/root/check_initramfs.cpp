// The checks of check-boot on the content of the initramfs.

#include "adapters/text/shell_word.hpp"
#include "runtime/files.hpp"
#include "runtime/root/boot_checks.hpp"
#include "runtime/root/stale_initramfs.hpp"

#include <algorithm>
#include <filesystem>
#include <set>

namespace custos::root {

namespace fs = std::filesystem;

namespace {

constexpr const char* changed_trust = "the host's name or the certificates of its services";

std::set<std::string> anchors_in(const host_services& services) {
  std::set<std::string> out;
  for (const auto* const list : {&services.attestation, &services.kms})
    for (const auto& s : *list)
      for (const auto& pem : s.trusted_ca)
        out.insert(s.group + "\n" + pem);
  return out;
}

bool has_custos(const next_initramfs& image) {
  const bool starts =
      image.is_dracut()
          ? !image.content("*/systemd/system/*.wants/custos-unlock-root.service").empty()
          : image.has("scripts/local-top/custos");
  return starts && image.has("usr/bin/custos-host") && image.has("etc/custos/host.toml") &&
         image.has("etc/custos/root/initramfs.json");
}

/// Returns whether a file in /etc/custos differs from its copy in the initramfs.
bool differs_from_copy(const next_initramfs& image, const folders& in, const std::string& name) {
  const auto file = (fs::path(in.settings) / ".." / name).lexically_normal();
  const auto current = runtime::read_octet_file(file.string(), archive::initramfs_file_bytes_max);
  return words_by_line(current ? *current : "") !=
         words_by_line(image.content("etc/custos/" + name));
}

/// Names the first setting of the volumes that differs. Returns an empty text if none does.
std::string changed_volume_setting(const boot_settings& copy, const boot_settings& current) {
  for (const auto& [uuid, known] : current.volumes) {
    const auto found = copy.volumes.find(uuid);
    if (found == copy.volumes.end())
      return "the volume " + uuid + " was bound";
    // An initramfs without a layout accepts a standard one.
    const auto& old = found->second;
    if (old.fingerprint != known.fingerprint || old.recipient != known.recipient ||
        (!old.layout.empty() && old.layout != known.layout))
      return "the volume " + uuid + " was bound again";
  }
  for (const auto& [uuid, known] : copy.volumes)
    if (!current.volumes.contains(uuid))
      return "the volume " + uuid + " was unbound";
  return {};
}

boot_finding stale_finding(std::string text, std::string advice) {
  return {"initramfs", check_result::failed, std::move(text), std::move(advice), true};
}

void check_unreadable(const error& why, const folders& in, boot_check& out) {
  if (is_initramfs_marked_stale(in)) {
    out.outdated_trust = std::string("the initramfs is stale: ") + changed_trust + " have changed";
    out.findings.push_back(stale_finding(out.outdated_trust, any_rebuild_advice));
  }
  out.findings.push_back(
      {"initramfs", why.code == errc::not_found ? check_result::failed : check_result::unknown,
       "the initramfs of the next boot cannot be read: " + why.message,
       std::string(any_rebuild_advice) + ", and see that /boot is mounted and has room"});
}

struct opened_volume {
  std::string source;   ///< The device with its header.
  bool asks = true;     ///< Unless Custos opens it, a person has to type its passphrase.
  bool has_key = false; ///< Its key file is in the initramfs.
};

std::vector<opened_volume> volumes_opened_by(const next_initramfs& image) {
  std::vector<opened_volume> out;
  const auto uuid_source = [](const std::string& value) {
    return "UUID=" + value.substr(value.starts_with("luks-") ? 5 : 0, 36);
  };
  for (auto line :
       words_by_line(image.content(image.is_dracut() ? "etc/crypttab" : "cryptroot/crypttab"))) {
    line.resize(4);
    const auto options = "," + line[3] + ",";
    const auto has = [&options](const char* option) {
      return options.find(option) != std::string::npos;
    };
    if (image.is_dracut() && has(",noauto,"))
      continue;
    opened_volume one{line[1]};
    if (const auto at = options.find(",header="); at != std::string::npos)
      one.source = options.substr(at + 8, options.find(',', at + 1) - at - 8);
    const bool has_helper = has(",keyscript=") || has(",tpm2-device=");
    const auto& key = line[2];
    one.asks = !has_helper && (key.empty() || key == "none" || key == "-");
    one.has_key = !has_helper && key.starts_with('/') &&
                  (image.has(key.substr(1)) || key == "/dev/urandom" || key == "/dev/random");
    out.push_back(std::move(one));
  }
  if (image.is_dracut())
    for (const char* const name : {"rd.luks.uuid", "rd.luks.name"})
      for (const auto& value : image.values_of(name))
        out.push_back({uuid_source(value)});
  return out;
}

/// Returns the path of a source of crypttab, such as UUID=... or PARTLABEL=...
std::string device_of_source(const std::string& source, const folders& in) {
  if (source.starts_with("UUID="))
    return in.volumes + "/" + source.substr(5);
  for (const auto& [tag, folder] : {std::pair<std::string, const char*>{"PARTUUID=", "partuuid"},
                                    {"PARTLABEL=", "partlabel"},
                                    {"LABEL=", "label"}})
    if (source.starts_with(tag))
      return std::string("/dev/disk/by-") + folder + "/" + source.substr(tag.size());
  return source;
}

/// Returns the UUID of the volume, or the device's path if that is not known.
std::string uuid_of_device(const std::string& device, const folders& in) {
  if (const fs::path path(device);
      path.parent_path() == in.volumes || path.parent_path() == "/dev/disk/by-uuid")
    return path.filename().string();
  const auto volume = luks::volume::open(device);
  return volume ? volume->uuid() : device;
}

/// Returns whether the kernel's arguments keep dracut from opening a volume. If they name any
/// volumes, only those are opened (systemd-cryptsetup-generator(8)).
bool is_left_closed(const next_initramfs& image, const std::string& uuid) {
  if (!image.is_dracut())
    return false;
  bool names_any = false;
  bool names_this = false;
  for (std::string_view word : image.arguments) {
    word.remove_prefix(word.starts_with("rd.") ? 3 : 0);
    if (word == "luks=0" || word == "luks=no")
      return true;
    if (word.starts_with("luks.uuid=") || word.starts_with("luks.name=")) {
      names_any = true;
      names_this = names_this || word.find(uuid) != std::string_view::npos;
    }
  }
  return names_any && !names_this;
}

} // namespace

bool has_same_trust(const boot_settings& settings, const std::string& host,
                    const host_services& services) {
  return settings.host == host && anchors_in(settings.trusted) == anchors_in(services);
}

void check_initramfs(const result<next_initramfs>& image, const folders& in,
                     const boot_settings& settings, const result<host_identity>& identity,
                     boot_check& out) {
  if (!image)
    return check_unreadable(image.failure(), in, out);
  auto& findings = out.findings;
  const auto advice = image->rebuild_advice();
  if (!has_custos(*image))
    return findings.push_back(
        stale_finding(image->name + " does not contain Custos",
                      advice + ", with the package custos-host-initramfs installed"));
  const auto copy = read_settings(image->files.at("etc/custos/root/initramfs.json"));
  if (!copy)
    return findings.push_back(stale_finding(
        "the settings in " + image->name + " cannot be read: " + copy.failure().message, advice));
  const auto stale = image->name + " is stale: ";
  if (identity && !has_same_trust(settings, identity->host, identity->services))
    return findings.push_back(stale_finding(stale + changed_trust + " have changed",
                                            "Run `custos-host refresh-root`. " + advice));
  if (!has_same_trust(*copy, settings.host, settings.trusted)) {
    out.outdated_trust = stale + changed_trust + " have changed";
    return findings.push_back(stale_finding(out.outdated_trust, advice));
  }
  if (const auto change = changed_volume_setting(*copy, settings); !change.empty())
    return findings.push_back(stale_finding(stale + change + " after it was made", advice));
  if (differs_from_copy(*image, in, "initramfs-network"))
    return findings.push_back(
        stale_finding(stale + "/etc/custos/initramfs-network has changed", advice));
  if (const auto wanted = image->values_of("custos.unlock"); std::ranges::count(wanted, "0") > 0)
    return findings.push_back({"initramfs", check_result::failed,
                               "the kernel's argument custos.unlock=0 turns Custos off",
                               "Remove it from the boot loader's configuration"});
  if (copy->wait_s != settings.wait_s || differs_from_copy(*image, in, "host.toml"))
    return findings.push_back(
        {"initramfs", check_result::warning,
         image->name + " contains Custos, but an older host.toml or --boot-wait-seconds", advice});
  findings.push_back(
      {"initramfs", check_result::ok, image->name + " contains Custos and the current settings"});
}

void check_opened_volumes(const next_initramfs& image, const folders& in,
                          const boot_settings& settings, boot_findings& out) {
  const auto before = out.size();
  std::set<std::string> opened;
  for (const auto& one : volumes_opened_by(image)) {
    const auto device = device_of_source(one.source, in);
    const auto uuid = uuid_of_device(device, in);
    if (is_left_closed(image, uuid))
      continue;
    if (!opened.insert(uuid).second || settings.volumes.contains(uuid) || one.has_key)
      continue;
    out.push_back({"volumes", one.asks ? check_result::failed : check_result::unknown,
                   "the initramfs opens " + one.source + ", which is not bound" +
                       (one.asks ? ", and asks for its passphrase" : " and gets its key elsewhere"),
                   "Run `custos-host bind-root " + text::shell_operand(device) +
                       "`, or remove it from /etc/crypttab. " + image.rebuild_advice()});
  }
  if (const auto all = image.values_of("rd.auto");
      image.is_dracut() && !all.empty() && all.back() != "0")
    return out.push_back(
        {"volumes", check_result::unknown,
         "with rd.auto the initramfs opens every volume that it finds, bound or not",
         "Name the volumes with rd.luks.uuid= instead"});
  for (const auto& [uuid, known] : settings.volumes)
    if (!opened.contains(uuid))
      out.push_back({"volumes", opened.empty() ? check_result::failed : check_result::unknown,
                     "the volume " + uuid + " is bound, but the initramfs does not open it",
                     (image.is_dracut() ? "Add rd.luks.uuid=" + uuid + " to the kernel's arguments"
                                        : "Add it to /etc/crypttab with the option initramfs. " +
                                              image.rebuild_advice())});
  if (out.size() == before)
    out.push_back({"volumes", check_result::ok,
                   "the initramfs opens the bound volumes, and asks for no other"});
}

} // namespace custos::root

// The checks of check-boot on the content of the initramfs.

#include "actors/disks/root/check/boot_checks.hpp"
#include "actors/disks/root/check/stale_initramfs.hpp"
#include "actors/disks/root/check/used_network.hpp"
#include "adapters/files/files.hpp"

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
  const auto current = files::read_octet_file(file.string(), initramfs::file_bytes_max);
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

/// Returns a finding for outdated settings that may still work, as a former name or CA often does.
boot_finding doubtful_finding(std::string text, std::string advice) {
  return {"initramfs", check_result::unknown, std::move(text), std::move(advice), true};
}

std::string unreadable_advice(const error& why) {
  if (why.code == errc::unavailable)
    return "Install that program, and check again";
  if (why.code == errc::unsupported)
    return "Compress the initramfs with zstd if it could not be unpacked. Otherwise, make sure "
           "that /boot is mounted and contains the kernel and its initramfs";
  return std::string(any_rebuild_advice) + ", and see that /boot is mounted and has room";
}

void check_unreadable(const error& why, const folders& in, boot_check& out) {
  if (is_initramfs_marked_stale(in)) {
    out.outdated_trust = std::string("the initramfs is stale: ") + changed_trust + " have changed";
    out.findings.push_back(doubtful_finding(out.outdated_trust, any_rebuild_advice));
  }
  out.findings.push_back(
      {"initramfs", why.code == errc::not_found ? check_result::failed : check_result::unknown,
       "the initramfs of the next boot cannot be read: " + why.message, unreadable_advice(why)});
}

} // namespace

bool has_same_trust(const boot_settings& settings, const std::string& host,
                    const host_services& services) {
  return settings.host == host && anchors_in(settings.trusted) == anchors_in(services);
}

void check_initramfs(const result<next_initramfs>& image, const folders& in,
                     const boot_settings& settings, const result<host_identity>& identity,
                     bool is_running_boot, boot_check& out) {
  if (!image)
    return check_unreadable(image.failure(), in, out);
  auto& findings = out.findings;
  const auto advice = image->rebuild_advice();
  // dracut then leaves Custos out too, so this comes first.
  if (image->is_dracut() && image->content("*/systemd-cryptsetup").empty())
    findings.push_back({"initramfs", check_result::failed,
                        image->name + " has no systemd-cryptsetup, which opens the volumes",
                        "Install the package systemd-cryptsetup, and do not omit dracut's module "
                        "of that name. " +
                            advice});
  if (!has_custos(*image))
    return findings.push_back(
        stale_finding(image->name + " does not contain Custos",
                      advice + ", with the package custos-host-initramfs installed"));
  const auto copy = read_settings(image->files.at("etc/custos/root/initramfs.json"));
  if (!copy)
    return findings.push_back(stale_finding(
        "the settings in " + image->name + " cannot be read: " + copy.failure().message, advice));
  const auto stale = image->name + " is stale: ";
  const bool is_refreshed =
      !identity || has_same_trust(settings, identity->host, identity->services);
  if (is_refreshed && !has_same_trust(*copy, settings.host, settings.trusted))
    out.outdated_trust = stale + changed_trust + " have changed";
  if (const auto change = changed_volume_setting(*copy, settings); !change.empty())
    return findings.push_back(stale_finding(stale + change + " after it was made", advice));
  if (const auto wanted = image->values_of("custos.unlock"); std::ranges::count(wanted, "0") > 0)
    return findings.push_back({"initramfs", check_result::failed,
                               "the kernel's argument custos.unlock=0 turns Custos off",
                               "Remove it from the boot loader's configuration"});
  if (!is_refreshed)
    return findings.push_back(doubtful_finding(stale + changed_trust + " have changed",
                                               "Run `custos-host refresh-root`. " + advice));
  if (!out.outdated_trust.empty())
    return findings.push_back(doubtful_finding(out.outdated_trust, advice));
  if (differs_from_copy(*image, in, "initramfs-network"))
    return findings.push_back(
        doubtful_finding(stale + "/etc/custos/initramfs-network has changed", advice));
  const bool has_other_settings = differs_from_copy(*image, in, "host.toml");
  if (has_other_settings && !(is_running_boot && has_used_network_of(*image, in)))
    return findings.push_back(doubtful_finding(
        stale + "it has an older host.toml, with which this boot has not got a key", advice));
  if (image->is_from_earlier_release())
    return findings.push_back(
        {"initramfs", check_result::warning,
         image->name +
             " has an earlier release of Custos, which needs a correct clock and every volume",
         advice, true});
  if (copy->wait_s != settings.wait_s || copy->kept_key_wait_s != settings.kept_key_wait_s ||
      has_other_settings)
    return findings.push_back(
        {"initramfs", check_result::warning,
         image->name + " contains Custos, but an older host.toml or --boot-wait-seconds", advice});
  findings.push_back(
      {"initramfs", check_result::ok, image->name + " contains Custos and the current settings"});
}

} // namespace custos::root

// The check of check-boot on hibernation. An image replaces the running kernel, so the function
// may_resume in packaging/initramfs/functions accepts only one on verified volumes.

#include "actors/disks/root/boot/device_stack.hpp"
#include "actors/disks/root/check/boot_checks.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <string>
#include <string_view>

namespace custos::root {

namespace {

/// Returns the device that the boot would resume from, or an empty text. The kernel's arguments
/// override the settings of initramfs-tools, whose last assignment counts.
std::string resume_device_of(const next_initramfs& image) {
  if (!image.values_of("noresume").empty())
    return {};
  constexpr std::string_view variable = "RESUME=";
  std::string out;
  if (!image.is_dracut())
    for (const auto& line :
         words_by_line(image.content("conf/initramfs.conf") + image.content("conf/conf.d/*")))
      if (line.back().starts_with(variable))
        out = line.back().substr(variable.size());
  if (const auto named = image.values_of("resume"); !named.empty())
    out = named.back();
  return out == "none" || out == "auto" ? std::string() : out;
}

bool is_on_bound_volumes(const std::string& device, const boot_settings& settings) {
  return require_device_on(device_path_of(device),
                           [&settings](const luks_mapping& mapping) {
                             return std::ranges::any_of(settings.volumes, [&](const auto& bound) {
                               return text::lower_case(bound.first) == mapping.volume_uuid;
                             });
                           })
      .ok();
}

} // namespace

void check_resume(const next_initramfs& image, const boot_settings& settings, boot_findings& out) {
  const auto device = resume_device_of(image);
  if (device.empty() || !image.has("etc/custos/root/initramfs.json"))
    return;
  if (!image.content("usr/libexec/custos-initramfs/functions").contains("may_resume()"))
    return out.push_back({"resume", check_result::warning,
                          image.name + " loads a hibernation image from " + device +
                              " without verifying that device, and an image replaces the kernel",
                          image.rebuild_advice() + ", with the current custos-host-initramfs",
                          true});
  if (is_on_bound_volumes(device, settings))
    return out.push_back(
        {"resume", check_result::ok, "the machine can resume from hibernation on " + device});
  // A kernel with the disk's driver built in obeys resume= before the initramfs starts.
  const bool is_argument = std::ranges::contains(image.arguments, "resume=" + device);
  out.push_back({"resume", check_result::warning,
                 device +
                     " is not on bound volumes, so the initramfs does not resume from it, and "
                     "a hibernated machine starts afresh" +
                     (is_argument ? ". The kernel itself may still load an image from it" : ""),
                 "To hibernate, put the swap device on a volume that `custos-host bind-root` has "
                 "bound. Otherwise, add noresume to the kernel's arguments"});
}

} // namespace custos::root

// The checks of check-boot on the volumes that the initramfs and the system open.

#include "actors/disks/root/check/boot_checks.hpp"
#include "adapters/files/files.hpp"
#include "adapters/text/shell_word.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <set>

namespace custos::root {

namespace fs = std::filesystem;

namespace {

struct opened_volume {
  std::string source;   ///< The device with its header.
  bool asks = true;     ///< Unless Custos opens it, a person has to type its passphrase.
  bool has_key = false; ///< Its key file is in the initramfs.
  bool is_luks = true;
  bool is_manual = false; ///< It has the option noauto.
  bool may_fail = false;  ///< It has the option nofail.
};

std::vector<opened_volume> read_volume_table(std::string_view crypttab,
                                             const next_initramfs& image) {
  std::vector<opened_volume> out;
  for (auto line : words_by_line(crypttab)) {
    line.resize(4);
    const auto options = "," + line[3] + ",";
    const auto has = [&options](const char* option) {
      return options.find(option) != std::string::npos;
    };
    opened_volume one{line[1]};
    one.is_luks = std::ranges::none_of(
        std::array{",plain,", ",tcrypt,", ",bitlk,", ",fvault2,", ",swap,", ",tmp,", ",tmp="}, has);
    one.is_manual = has(",noauto,");
    one.may_fail = has(",nofail,");
    if (const auto at = options.find(",header="); at != std::string::npos)
      one.source = options.substr(at + 8, options.find(',', at + 1) - at - 8);
    const bool has_helper = has(",keyscript=") || has(",tpm2-device=");
    const auto& key = line[2];
    one.asks = !has_helper && (key.empty() || key == "none" || key == "-");
    one.has_key = !has_helper && key.starts_with('/') &&
                  (image.has(key.substr(1)) || key == "/dev/urandom" || key == "/dev/random");
    out.push_back(std::move(one));
  }
  return out;
}

std::vector<opened_volume> volumes_opened_by(const next_initramfs& image) {
  if (!image.is_dracut())
    return read_volume_table(image.content("cryptroot/crypttab"), image);
  auto out = read_volume_table(image.content("etc/crypttab"), image);
  std::erase_if(out, [](const opened_volume& one) { return one.is_manual; });
  for (const char* const name : {"rd.luks.uuid", "rd.luks.name"})
    for (const auto& value : image.values_of(name))
      out.push_back({"UUID=" + value.substr(value.starts_with("luks-") ? 5 : 0, 36)});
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

void check_opened_volumes(const next_initramfs& image, const folders& in,
                          const boot_settings& settings, boot_findings& out) {
  const auto before = out.size();
  std::set<std::string> opened;
  for (const auto& one : volumes_opened_by(image)) {
    const auto device = device_of_source(one.source, in);
    const auto uuid = uuid_of_device(device, in);
    if (is_left_closed(image, uuid))
      continue;
    if (!one.is_luks && settings.volumes.contains(uuid))
      out.push_back(
          {"volumes", check_result::failed,
           "the initramfs does not open " + one.source + " as a LUKS volume",
           "Remove options such as plain, swap and tmp from its entry in /etc/crypttab. " +
               image.rebuild_advice()});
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

void check_later_volumes(const next_initramfs& image, const check_request& request,
                         const boot_settings& data, boot_findings& out) {
  std::set<std::string> opened;
  for (const auto& [uuid, known] : data.volumes)
    opened.insert(uuid);
  for (const auto& one : volumes_opened_by(image))
    opened.insert(uuid_of_device(device_of_source(one.source, request.in), request.in));
  const auto table = files::read_octet_file(request.crypttab, initramfs::file_bytes_max);
  for (const auto& one : read_volume_table(table ? *table : "", image)) {
    const auto device = device_of_source(one.source, request.in);
    if (!one.asks || one.is_manual || one.may_fail ||
        opened.contains(uuid_of_device(device, request.in)))
      continue;
    out.push_back({"volumes", check_result::unknown,
                   request.crypttab + " has no key for " + one.source +
                       ", and the initramfs does not open it, so the system may stop at its prompt",
                   "Bind it and let the initramfs open it, or give it the option nofail"});
  }
}

} // namespace custos::root

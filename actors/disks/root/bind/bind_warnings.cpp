#include "actors/disks/root/bind/bind_warnings.hpp"

#include "actors/disks/root/bound_volume.hpp"
#include "actors/disks/root/crypttab.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"

#include <filesystem>
#include <fstream>

namespace custos::root {

namespace {

constexpr std::size_t image_name_text_bytes_max = 4096;

/// Returns the value of the last root= among the kernel's arguments, which is the one that counts.
std::string root_argument() {
  constexpr std::string_view name = "root=";
  std::ifstream arguments("/proc/cmdline");
  std::string value;
  for (std::string word; arguments >> word;) {
    std::erase(word, '"');
    if (word.starts_with(name))
      value = word.substr(name.size());
  }
  return value;
}

result<std::string> attested_image(const host::agent_address& agent) {
  CUSTOS_TRY(auto status, host::ask_status(agent.socket));
  CUSTOS_TRY(auto image, status.child("image"));
  return image.string("name", image_name_text_bytes_max);
}

/// Returns whether the nodes never take this boot for the initramfs. It is false if the agent or
/// the node is too old to report that.
bool nodes_know_unmarked_initrd(const host::agent_address& agent) {
  auto standing = host::ask_agent(agent, boost::json::object{{"op", "standing"}});
  if (!standing)
    return false;
  const auto known = standing->boolean("knows_unmarked_initrd");
  return known && *known;
}

} // namespace

void warn_of_ambiguous_root() {
  const auto named = root_argument();
  for (const char* const prefix : {"UUID=", "LABEL=", "/dev/disk/by-uuid/", "/dev/disk/by-label/"})
    if (named.starts_with(prefix))
      say("warning: the kernel was started with root=" + named +
          ", which another disk can claim too. If the initramfs mounts that disk, the boot fails. "
          "Name the mapping instead: root=/dev/mapper/NAME");
}

void warn_of_unmarked_boot(const host::agent_address& agent, const folders& in,
                           const std::string& provider) {
  // An initramfs with Custos always leaves this folder for the system.
  if (std::error_code unreadable; std::filesystem::exists(in.run, unreadable))
    return;
  if (nodes_know_unmarked_initrd(agent))
    return;
  const auto image = attested_image(agent);
  say("warning: " + (image ? "the image " + *image : std::string("this host's image")) +
      " accepts the current boot, whose initramfs does not mark its end in the TPM. Unless the "
      "image lists it in `unmarked_initrds`, root may pose as the initramfs after such a boot. "
      "Once the hosts run the new "
      "initramfs, export a new image and run `custos provider set " +
      text::shell_word(provider) + " --images NEW-IMAGE`");
}

boot_findings other_ways_in(const bound_volume& v, const std::string& crypttab, bool skips_clevis) {
  boot_findings out;
  if (const auto file = key_file_at_boot(crypttab, v.volume); !file.empty())
    out.push_back({"other-keys", check_result::warning,
                   "the key file " + file + " may still unlock " + v.volume.device() +
                       " without attestation, even in a quarantine",
                   "To end that, run `cryptsetup luksRemoveKey " +
                       text::shell_operand(v.volume.device()) + " " + text::shell_operand(file) +
                       "`, and delete the file"});
  const auto metadata = v.volume.metadata();
  const auto header =
      json::parsed_object(metadata ? *metadata : "").value_or(boost::json::object());
  const auto device = text::shell_operand(v.volume.device());
  for (const auto& token : json::object_of(header, "tokens")) {
    const auto type = json::text_of(json::object_in(token.value()), "type");
    if (type.starts_with("custos") || type == "systemd-recovery" ||
        (skips_clevis && type == "clevis"))
      continue;
    for (const auto& slot : json::texts_of(json::object_in(token.value()), "keyslots")) {
      std::string command = type == "clevis"
                                ? "custos-host " + bind_command(v.token.kind) + " --from-clevis"
                                : "cryptsetup luksKillSlot";
      command.append(" ").append(device).append(type == "clevis" ? "" : " " + slot);
      out.push_back({"other-keys", check_result::warning,
                     (type == "clevis" ? "Clevis" : type) + " can still unlock " +
                         v.volume.device() + " without attestation, even in a quarantine",
                     "To end that, run `" + command + "`"});
    }
  }
  return out;
}

} // namespace custos::root

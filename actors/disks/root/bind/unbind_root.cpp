// `custos-host unbind-root`. The settings change first, so that no initramfs is made for a volume
// that has lost its key. The token goes last, so that an interrupted command can be repeated.

#include "actors/disks/root/bind/given_up_keys.hpp"
#include "actors/disks/root/bind/passphrase.hpp"
#include "actors/disks/root/bind/volume_key.hpp"
#include "actors/disks/root/earlier/unrecorded_slot.hpp"
#include "actors/disks/root/own_slots.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <unistd.h>

namespace custos::root {

namespace {

struct unbind_target {
  std::string device;
  std::string listed_uuid; ///< The bound volume that the name refers to; empty if it does not say.
};

/// Resolves a path, a UUID, or UUID= and a UUID, without reading the disk.
unbind_target find_unbind_target(const folders& in, const boot_settings& settings,
                                 const std::string& name) {
  namespace fs = std::filesystem;
  constexpr std::string_view tag = "UUID=";
  const bool is_tag = name.starts_with(tag);
  const auto last = is_tag ? name.substr(tag.size()) : fs::path(name).filename().string();
  std::error_code absent;
  const auto path = fs::canonical(name, absent);
  for (const auto& [uuid, known] : settings.volumes) {
    const auto link = in.volumes + "/" + uuid;
    const bool is_named = text::lower_case(last) == text::lower_case(uuid);
    if (is_named || (!path.empty() && path == fs::canonical(link, absent)))
      return {path.empty() ? link : name, uuid};
  }
  return {is_tag ? in.volumes + "/" + last : name, ""};
}

void print_unbind_next_step(const folders& in) {
  if (in.is_root())
    say("next: `update-initramfs -u`, or `dracut --force`");
}

result<void> remove_from_settings(const folders& in, boot_settings& settings,
                                  const std::string& uuid) {
  return settings.volumes.erase(uuid) != 0 ? save_settings(in, settings) : result<void>();
}

/// Returns true for a data volume without a passphrase, as after a takeover from Clevis. A script
/// may have discarded its recovery key.
bool depends_on_recovery_key(const luks::volume& volume, const host::root_token& token) {
  return token.kind == host::volume_kind::data && volume.slot(token.slot) &&
         std::ranges::all_of(volume.slots(), [&token](const luks::key_slot& slot) {
           return slot.number == token.slot || slot.number == token.recovery.slot;
         });
}

/// Returns true if the UUID of a data volume leads to another device that is bound too, because one
/// is a snapshot or a copy of the other. Both share one entry in the settings.
bool has_bound_twin(const folders& in, const luks::volume& volume) {
  const auto link = in.volumes + "/" + volume.uuid();
  std::error_code absent;
  if (in.is_root() || std::filesystem::canonical(link, absent) ==
                          std::filesystem::canonical(volume.device(), absent))
    return false;
  const auto twin = luks::volume::open(link);
  return twin && twin->token(host::token_type_of(in.kind));
}

/// Returns a slot that opens the volume without Custos, or nullopt if none has been tested.
result<std::optional<tested_slot>> find_way_in(const luks::volume& volume,
                                               const std::optional<host::root_token>& token,
                                               const unbind_options& o) {
  const bool has_passphrase = !o.password_file.empty() || !o.key_file.empty();
  if (!has_passphrase && token && depends_on_recovery_key(volume, *token)) {
    const auto problem = "only the recovery key would still open " + volume.device();
    if (::isatty(STDIN_FILENO) != 1)
      return make_error(errc::forbidden, problem + ". Give that key with --password-file");
    say(problem + ". Type it to continue");
  } else if (!has_passphrase) {
    if (token && recovery_state_of(volume, *token) == recovery_state::tested)
      return still_tested(volume, token->recovery.slot);
    if (auto tested = tested_passphrase_slot(volume); tested || ::isatty(STDIN_FILENO) != 1)
      return tested;
    say("no other key of the volume is known to work. Type a passphrase that you keep");
  }
  CUSTOS_TRY(const auto password, read_passphrase(o.password_file, o.key_file, volume.device()));
  CUSTOS_TRY(const auto opened, volume.unlock(password));
  if (token && opened.slot.number == token->slot && own_slot(volume, token->slot))
    return make_error(errc::forbidden, volume.device() + ": this is the key that would be removed. "
                                                         "Give another passphrase");
  CUSTOS_TRY(auto tested, as_tested(volume, opened.slot.number));
  return std::optional(std::move(tested));
}

/// Returns true unless the key from Custos is certain to open nothing.
bool may_open(const luks::volume& volume, const host::root_token& token) {
  return own_slot(volume, token.slot) || has_key_slot(volume, token);
}

/// Fails if unbinding would lose a sealed recovery key that was never shown, or the only key slot.
result<void> check_unbindable(const luks::volume& volume, const host::root_token& token,
                              const unbind_options& o) {
  const auto state = recovery_state_of(volume, token);
  const bool has_passphrase = !o.password_file.empty() || !o.key_file.empty();
  if (!token.recovery.sealed.empty() && !token.recovery.shown &&
      (state == recovery_state::tested || (state == recovery_state::unverified && !has_passphrase)))
    return make_error(errc::forbidden,
                      volume.device() +
                          ": its sealed recovery key would be lost, and may be the only key. "
                          "Get it first: `custos-host show-recovery-key`");
  if (volume.slots().size() == 1 && may_open(volume, token))
    return make_error(errc::forbidden, volume.device() + ": key slot " +
                                           std::to_string(token.slot) +
                                           " is the last one; without it the data would be lost");
  return {};
}

result<void> remove_binding(luks::volume& volume, const std::optional<host::root_token>& token,
                            const std::optional<tested_slot>& way_in) {
  std::vector<int> keep;
  if (const auto recovery = token ? token->recovery.slot : recorded_recovery_slot(volume))
    keep.push_back(*recovery);
  if (way_in)
    CUSTOS_CHECK(remove_own_slots(volume, keep, *way_in));
  // The note that a sealed key was shown is written before the key is printed, so it does not prove
  // that the user has the key. The sealed copy therefore takes the place of the token.
  std::optional<std::string> rest;
  if (token && !token->recovery.sealed.empty() && volume.slot(token->recovery.slot)) {
    rest = host::recovery_document(token->recovery);
    CUSTOS_CHECK(volume.set_token(host::recovery_token_type, std::nullopt));
  }
  // Without its record, the recovery key is an ordinary passphrase, which Custos never removes.
  CUSTOS_CHECK(volume.set_token(luks::slots_token_type, std::nullopt));
  return token ? volume.set_token(host::token_type_of(token->kind), rest) : result<void>();
}

result<int> unbind_volume(const host::agent_address& agent, const folders& in,
                          boot_settings& settings, luks::volume& volume, const unbind_options& o) {
  const auto device = volume.device();
  CUSTOS_CHECK(check_kind(volume, in.kind));
  CUSTOS_TRY(const auto token, read_token(volume));
  const bool has_record = volume.token(luks::slots_token_type).has_value();
  if (!token && !has_record && !settings.volumes.contains(volume.uuid()))
    return make_error(errc::not_found, device + " is not bound: `custos-host " +
                                           bind_command(in.kind) + "` does that");
  if (token)
    CUSTOS_CHECK(check_unbindable(volume, *token, o));
  std::optional<tested_slot> way_in;
  if (token || has_record) {
    CUSTOS_TRY(way_in, find_way_in(volume, token, o));
  }
  const bool has_twin = has_bound_twin(in, volume);
  if (has_twin)
    say("another device with the UUID " + volume.uuid() + " stays bound");
  else
    CUSTOS_CHECK(remove_from_settings(in, settings, volume.uuid()));
  if (!way_in && (token ? may_open(volume, *token) : has_record)) {
    say(std::string("warning: ") + (in.is_root() ? "a new initramfs" : "the plug-in") +
        " will not open " + device +
        ", but the key from Custos stays in its header, because no other key of the volume has "
        "been "
        "tested. To remove it, run this command again with --password-file or --key-file");
    print_unbind_next_step(in);
    return runtime::exit_failure;
  }
  if (token)
    try_to_claim_key_slot(agent, volume, *token);
  const bool has_recovery = token && recovery_state_of(volume, *token) != recovery_state::missing;
  CUSTOS_CHECK(remove_binding(volume, token, way_in));
  say(device + " is no longer bound. Its passphrases " +
      (has_recovery ? "and its recovery key " : "") + "still open it");
  if (token)
    warn_of_unproven_slot(volume, token->slot, "the key from Custos");
  if (token && !has_twin)
    give_up_key(agent, in, volume.uuid(), *token);
  print_unbind_next_step(in);
  return runtime::exit_ok;
}

} // namespace

result<int> unbind(const host::agent_address& agent, const folders& in, const unbind_options& o) {
  CUSTOS_TRY(const auto lock, lock_settings(in));
  CUSTOS_TRY(auto settings, load_settings(in));
  const auto target = find_unbind_target(in, settings, o.device);
  auto volume = luks::volume::open(target.device);
  if (!target.listed_uuid.empty() && (!volume || volume->uuid() != target.listed_uuid)) {
    CUSTOS_CHECK(remove_from_settings(in, settings, target.listed_uuid));
    say(volume ? target.device + " now has the UUID " + volume->uuid() : volume.failure().message);
    say(target.listed_uuid + " is no longer bound, and no header was changed. If its disk comes "
                             "back, run this command again to remove the key from its header");
    report_volume_keys(agent, in);
    print_unbind_next_step(in);
    return runtime::exit_ok;
  }
  auto done = volume ? unbind_volume(agent, in, settings, *volume, o) : volume.failure();
  if (done)
    report_volume_keys(agent, in);
  if (!done && target.listed_uuid.empty())
    for (const auto& absent : absent_volumes(in, settings, volume ? volume->uuid() : ""))
      say(absent);
  return done;
}

} // namespace custos::root

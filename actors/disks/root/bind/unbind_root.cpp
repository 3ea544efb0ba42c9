// `custos-host unbind-root`. The settings change first, so that no initramfs is made for a volume
// that has lost its key. The token goes last, so that an interrupted command can be repeated.

#include "actors/disks/root/bind/given_up_keys.hpp"
#include "actors/disks/root/bind/passphrase.hpp"
#include "actors/disks/root/bind/volume_key.hpp"
#include "actors/disks/root/earlier/unrecorded_slot.hpp"
#include "actors/disks/root/own_slots.hpp"
#include "adapters/process/consent.hpp"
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

/// Returns true for UUID=..., and for an operand that has the form of a UUID.
bool names_a_uuid(const std::string& name) {
  constexpr std::size_t uuid_text_bytes = 36;
  return name.starts_with("UUID=") ||
         (name.size() == uuid_text_bytes &&
          name.find_first_not_of("0123456789abcdefABCDEF-") == std::string::npos);
}

bool names_a_key(const unbind_options& o) {
  return !o.password_file.empty() || !o.key_file.empty();
}

/// Returns a slot that opens the volume without Custos. A user who shows its key loses nothing, and
/// can bind the volume again; anyone else must consent. A recovery key counts only if it is shown,
/// because a script may have discarded it.
result<tested_slot> find_way_in(const luks::volume& volume,
                                const std::optional<host::root_token>& token,
                                const unbind_options& o) {
  if (!names_a_key(o)) {
    if (auto tested = tested_passphrase_slot(volume)) {
      CUSTOS_CHECK(runtime::require_consent(
          o.yes, "Custos will no longer open " + volume.device() +
                     ", so you will need a passphrase or the recovery key"));
      return *std::move(tested);
    }
    const bool has_recovery = token && recovery_state_of(volume, *token) == recovery_state::tested;
    const auto problem = (has_recovery ? "only the recovery key is known to open "
                                       : "no other key is known to open ") +
                         volume.device();
    if (::isatty(STDIN_FILENO) != 1)
      return make_error(errc::forbidden, problem + ". Nothing has changed. Give a key that you "
                                                   "keep with --password-file or --key-file");
    say(problem + ". To continue, type a key that you keep");
  }
  CUSTOS_TRY(const auto password, read_passphrase(o.password_file, o.key_file, volume.device()));
  CUSTOS_TRY(const auto opened, volume.unlock(password));
  if (token && opened.slot.number == token->slot && own_slot(volume, token->slot))
    return make_error(errc::forbidden, volume.device() + ": this is the key that would be removed. "
                                                         "Give another passphrase");
  return as_tested(volume, opened.slot.number);
}

result<void> agree_to_forget(const unbind_options& o, const std::string& uuid) {
  return runtime::require_consent(o.yes, "this host will no longer open the volume " + uuid +
                                             ", even if its key comes back");
}

/// Returns true unless the key from Custos is certain to open nothing.
bool may_open(const luks::volume& volume, const host::root_token& token) {
  return own_slot(volume, token.slot) || has_key_slot(volume, token);
}

/// Fails if unbinding would lose a sealed recovery key that was never shown, or the only key slot.
result<void> check_unbindable(const luks::volume& volume, const host::root_token& token,
                              const unbind_options& o) {
  const auto state = recovery_state_of(volume, token);
  if (!token.recovery.sealed.empty() && !token.recovery.shown &&
      (state == recovery_state::tested || (state == recovery_state::unverified && !names_a_key(o))))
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
  const bool is_listed = settings.volumes.contains(volume.uuid());
  if (!token && !has_record && !is_listed) {
    say(device + " is not bound, so there is nothing to remove");
    return runtime::exit_ok;
  }
  if (token)
    CUSTOS_CHECK(check_unbindable(volume, *token, o));
  auto way_in = tested_passphrase_slot(volume);
  if (names_a_key(o) || (token ? may_open(volume, *token) : has_record)) {
    CUSTOS_TRY(way_in, find_way_in(volume, token, o));
  } else if (is_listed) {
    CUSTOS_CHECK(agree_to_forget(o, volume.uuid()));
  }
  const bool has_twin = has_bound_twin(in, volume);
  if (has_twin)
    say("another device with the UUID " + volume.uuid() + " stays bound");
  else
    CUSTOS_CHECK(remove_from_settings(in, settings, volume.uuid()));
  if (token)
    try_to_claim_key_slot(agent, volume, *token);
  const bool has_recovery = token && recovery_state_of(volume, *token) != recovery_state::missing;
  CUSTOS_CHECK(remove_binding(volume, token, way_in));
  const bool has_passphrase = volume.slots().size() > (has_recovery ? 1U : 0U);
  say(device + " is no longer bound. " +
      (!has_passphrase ? "Only its recovery key still opens it"
       : has_recovery  ? "Its passphrases and its recovery key still open it"
                       : "Its passphrases still open it"));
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
    CUSTOS_CHECK(agree_to_forget(o, target.listed_uuid));
    CUSTOS_CHECK(remove_from_settings(in, settings, target.listed_uuid));
    say(volume ? target.device + " now has the UUID " + volume->uuid() : volume.failure().message);
    say(target.listed_uuid + " is no longer bound, and no header was changed. If its disk comes "
                             "back, run this command again to remove the key from its header");
    report_volume_keys(agent, in);
    print_unbind_next_step(in);
    return runtime::exit_ok;
  }
  if (!volume && volume.failure().code == errc::not_found && names_a_uuid(o.device)) {
    say(o.device + " is not bound, so there is nothing to remove");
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

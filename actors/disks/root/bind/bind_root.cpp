#include "actors/disks/root/bind/bind_plan.hpp"
#include "actors/disks/root/bind/bind_warnings.hpp"
#include "actors/disks/root/bind/given_up_keys.hpp"
#include "actors/disks/root/bind/passphrase.hpp"
#include "actors/disks/root/bind/recovery_key.hpp"
#include "actors/disks/root/bind/volume_key.hpp"
#include "actors/disks/root/check/boot_checks.hpp"
#include "actors/disks/root/crypttab.hpp"
#include "actors/disks/root/earlier/unrecorded_slot.hpp"
#include "actors/disks/root/own_slots.hpp"
#include "adapters/files/files.hpp"
#include "adapters/luks/quick_digest.hpp"
#include "adapters/process/consent.hpp"
#include "adapters/process/exit_codes.hpp"
#include "messages/protocol/rekey/service_rekey.hpp"

#include <boost/json.hpp>
#include <filesystem>

namespace custos::root {

namespace {

/// Returns nullopt if the volume is not bound. A token that cannot be read is an error: if it were
/// overwritten, its key would be lost.
result<std::optional<host::root_token>> former_token(const luks::volume& volume,
                                                     host::volume_kind kind) {
  CUSTOS_CHECK(check_kind(volume, kind));
  auto token = read_token(volume);
  if (!token)
    token.failure().message += ". Use the release that bound it, or remove that token and its key "
                               "slots, which `cryptsetup luksDump` shows";
  return token;
}

/// Returns the key in the file, or else the one that the volume has had. It is empty for "none".
result<crypto::key> chosen_recipient(const folders& in, const std::string& uuid,
                                     const std::string& file) {
  if (!file.empty())
    return file == "none" ? crypto::key() : read_recipient(file);
  CUSTOS_TRY(auto settings, load_settings(in));
  const auto& pem = settings.volumes[uuid].recipient;
  return pem.empty() ? crypto::key() : crypto::public_key_from_pem(as_bytes(pem));
}

/// Returns the UUID of the volume. Fails if the volume cannot be bound, whatever its passphrase is.
result<std::string> check_bindable(const std::string& device, host::volume_kind kind) {
  CUSTOS_TRY(const auto volume, luks::volume::open(device));
  CUSTOS_CHECK(former_token(volume, kind));
  if (std::error_code failed;
      volume.is_detached() && std::filesystem::is_regular_file(device, failed))
    return make_error(
        errc::unsupported,
        device + " is a detached header or a header backup. " +
            (kind == host::volume_kind::root ? "The initramfs" : "Custos") +
            " cannot find or update a header in a file: bind a volume that has its own header");
  CUSTOS_CHECK(volume.layout());
  return volume.uuid();
}

/// Fails unless `token` fits into the header, at least without its certificate.
result<void> check_room(const luks::volume& volume, host::root_token token) {
  token.ak_certificate.clear();
  token.addresses.clear();
  const auto needed = host::token_document(token).size();
  const auto room = volume.free_metadata_bytes() +
                    volume.token(host::token_type_of(token.kind)).value_or("").size();
  if (needed <= room)
    return {};
  return make_error(errc::storage_failure,
                    volume.device() + ": the header is full: the binding needs " +
                        std::to_string(needed - room) +
                        " more bytes. Remove tokens or key slots that you do not need; `cryptsetup "
                        "luksDump` lists them");
}

/// Writes one binding into a header. The former one works until a single write replaces its token.
class binding {
public:
  binding(bound_volume& v, const std::optional<host::root_token>& former,
          const tested_slot& passphrase, const crypto::secret_bytes& volume_key)
      : v_(v), former_(former), passphrase_(passphrase), volume_key_(volume_key) {}

  /// Returns the last of the new slots. After a failure, they are removed again.
  result<tested_slot> write(const crypto::secret_bytes& key, const bind_plan& plan,
                            const crypto::key& recipient) {
    auto written = plan.makes_recovery_key || !former_ ? add_and_switch(key, recipient)
                                                       : switch_key(key, former_->recovery);
    if (written)
      return written;
    if (const auto undone = undo(); !undone)
      say(undone.failure().message + ". Keep all recovery keys, and run the command again");
    return written;
  }

private:
  result<tested_slot> add_and_switch(const crypto::secret_bytes& key,
                                     const crypto::key& recipient) {
    const auto recovery_key = host::make_recovery_key();
    if (recipient)
      CUSTOS_CHECK(seal_recovery_key(v_.token.recovery, recipient, recovery_key));
    CUSTOS_CHECK(remove_unused_slots(v_.volume, former_, passphrase_));
    CUSTOS_TRY(auto added, add_own_slots(v_.volume, former_, volume_key_, {&key, &recovery_key},
                                         former_ ? std::nullopt : std::optional(passphrase_)));
    v_.token.slot = added.front().slot.number;
    v_.token.recovery.slot = added.back().slot.number;
    CUSTOS_CHECK(check_room(v_.volume, v_.token));
    // It is printed first, so that no token ever names a recovery key that the user has not seen.
    if (!recipient) {
      say("this is the recovery key. It is shown only now: keep it away from this machine");
      CUSTOS_CHECK(print_recovery_key(recovery_key));
      printed_ = true;
    }
    CUSTOS_CHECK(save(v_));
    return std::move(added.back());
  }

  result<tested_slot> switch_key(const crypto::secret_bytes& key, const host::recovery_slot& kept) {
    CUSTOS_CHECK(remove_unused_slots(v_.volume, former_, passphrase_));
    CUSTOS_TRY(auto added, add_own_slots(v_.volume, former_, volume_key_, {&key}, std::nullopt));
    v_.token.slot = added.front().slot.number;
    v_.token.recovery = kept;
    CUSTOS_CHECK(check_room(v_.volume, v_.token));
    CUSTOS_CHECK(save(v_));
    return std::move(added.front());
  }

  result<void> undo() const {
    CUSTOS_TRY(auto volume, luks::volume::open(v_.volume.device()));
    CUSTOS_TRY(const auto current, read_token(volume));
    if (current && current->key.ciphertext == v_.token.key.ciphertext)
      return make_error(errc::storage_failure,
                        volume.device() + ": the new binding was written, but is not complete");
    CUSTOS_CHECK(remove_unused_slots(volume, current, passphrase_));
    if (printed_)
      say("discard the recovery key above: it does not open " + volume.device());
    return {};
  }

  bound_volume& v_;
  const std::optional<host::root_token>& former_;
  const tested_slot& passphrase_;
  const crypto::secret_bytes& volume_key_;
  bool printed_ = false;
};

result<void> remove_former_slots(bound_volume& v, const std::optional<host::root_token>& former,
                                 const tested_slot& added) {
  CUSTOS_CHECK(remove_unused_slots(v.volume, v.token, added));
  CUSTOS_CHECK(v.volume.set_token(host::recovery_token_type, std::nullopt));
  if (!former)
    return {};
  warn_of_unproven_slot(v.volume, former->slot, "the former key");
  if (former->recovery.slot == v.token.recovery.slot)
    return {};
  if (!v.volume.slot(former->slot) && !v.volume.slot(former->recovery.slot))
    say("the former key and the former recovery key no longer open " + v.volume.device());
  warn_of_unproven_slot(v.volume, former->recovery.slot, "the former recovery key");
  return {};
}

/// Returns true unless the header is certain to have another key, or none.
bool may_be_in_header(const std::string& device, const host::root_token& token) {
  const auto volume = luks::volume::open(device);
  const auto current = volume ? read_token(*volume) : volume.failure();
  return !current || (*current && (*current)->key.ciphertext == token.key.ciphertext);
}

/// Creates the folder of the settings, so that it can be locked, and locks it.
result<settings_lock> make_and_lock_settings(const folders& in) {
  if (const auto failed = files::make_folders(in.settings))
    return make_error(errc::storage_failure, in.settings + ": " + failed.message());
  return lock_settings(in);
}

void warn_of_boot_obstacles(const luks::volume& volume, const folders& in,
                            const boot_settings& settings, const std::string& crypttab) {
  for (const auto& problem : crypttab_problems(crypttab, volume))
    say("warning: " + problem);
  for (const auto& absent : absent_volumes(in, settings, volume.uuid()))
    say("warning: " + absent);
}

/// Fills in the provider and the wait of an earlier binding, unless they were given.
result<bind_options> with_earlier_choices(const folders& in, bind_options o) {
  CUSTOS_TRY(const auto volume, luks::volume::open(o.device));
  CUSTOS_TRY(const auto former, former_token(volume, in.kind));
  CUSTOS_TRY(const auto settings, load_settings(in));
  if (!o.has_boot_wait && !settings.volumes.empty())
    o.boot_wait_s = settings.wait_s;
  if (std::exchange(o.has_provider, true))
    return o;
  // Anyone who has the disk can edit its header, so the settings come first.
  if (const auto known = settings.volumes.find(volume.uuid());
      known != settings.volumes.end() && !known->second.provider.empty())
    o.provider = known->second.provider;
  else if (former && known != settings.volumes.end())
    o.provider = former->provider;
  return o;
}

/// The header and the settings at one moment.
struct volume_state {
  luks::volume volume;
  std::optional<host::root_token> token;
  boot_settings settings;

  [[nodiscard]] std::optional<known_volume> entry() const {
    const auto found = settings.volumes.find(volume.uuid());
    return found == settings.volumes.end() ? std::nullopt : std::optional(found->second);
  }
};

result<volume_state> read_volume_state(const folders& in, const std::string& device) {
  CUSTOS_TRY(auto settings, load_settings(in));
  CUSTOS_TRY(auto volume, luks::volume::open(device));
  CUSTOS_TRY(auto token, former_token(volume, in.kind));
  return volume_state{std::move(volume), std::move(token), std::move(settings)};
}

class bind_run {
public:
  bind_run(const host::agent_address& agent, const folders& in, const bind_options& o,
           const passphrase_source& source, const crypto::key& recipient,
           const host_identity& identity)
      : agent_(agent), in_(in), o_(o), source_(source), recipient_(recipient), identity_(identity) {
  }

  /// Makes the plan, and gets the passphrase and the consent that it needs. It writes nothing.
  result<void> prepare(const volume_state& now) {
    CUSTOS_TRY(plan_, plan_binding(agent_, in_, now.volume, now.token, o_, recipient_));
    if (!plan_.effect.empty())
      CUSTOS_CHECK(runtime::require_consent(o_.yes, plan_.effect));
    if (now.token && o_.replaces)
      say(o_.device + " is bound already, and gets a new key and a new recovery key");
    CUSTOS_TRY(const auto layout, now.volume.layout());
    const auto before = now.entry();
    const bool has_other_layout =
        before && !before->layout.empty() && before->layout != layout.segment;
    CUSTOS_CHECK(try_passphrase(now.volume, plan_.makes_key || !before || has_other_layout));
    entry_ = {unlocked_ ? fingerprint_of(unlocked_->volume_key)
                        : before.value_or(known_volume()).fingerprint,
              recipient_ ? recipient_.public_pem() : "", layout.segment, o_.provider};
    if (before && (has_other_layout || before->fingerprint != entry_.fingerprint))
      return runtime::require_consent(
          o_.yes, "the volume key or the layout of " + o_.device +
                      " has changed since it was bound, and the host will trust the new one. If "
                      "you have not changed the volume, it may be a forgery");
    return {};
  }

  result<int> finish(volume_state now) {
    const auto uuid = now.volume.uuid();
    const bool has_new_settings = update_settings(now.settings, uuid);
    bound_volume v{std::move(now.volume), now.token.value_or(host::root_token())};
    if (plan_.makes_key && unlocked_)
      CUSTOS_CHECK(write_binding(v, now.token, now.settings, *unlocked_));
    else
      CUSTOS_CHECK(keep_binding(v, now.settings, has_new_settings));
    if (!recipient_ && !v.token.recovery.sealed.empty())
      say("warning: the sealed recovery key is not replaced after it has been shown, until you "
          "name its recipient with --recovery-recipient");
    report_volume_keys(agent_, in_);
    for (const auto& way : other_ways_in(v, o_.crypttab, o_.from_clevis))
      say("warning: " + way.text + ". " + way.advice);
    if (!in_.is_root())
      return runtime::exit_ok;
    warn_of_boot_obstacles(v.volume, in_, now.settings, o_.crypttab);
    warn_of_unmarked_boot(agent_, in_, o_.provider);
    warn_of_ambiguous_root();
    if (has_new_settings)
      say("next, with the package custos-host-initramfs: `update-initramfs -u -k all`, or `dracut "
          "--force --regenerate-all`");
    return runtime::exit_ok;
  }

private:
  /// A script may name a passphrase that was removed after its first run, so one that is not needed
  /// may be wrong.
  result<void> try_passphrase(const luks::volume& volume, bool is_needed) {
    unlocked_.reset();
    if (!is_needed && o_.password_file.empty() && o_.key_file.empty())
      return {};
    if (password_.empty()) {
      CUSTOS_TRY(password_,
                 source_ ? source_() : read_passphrase(o_.password_file, o_.key_file, o_.device));
    }
    auto unlocked = volume.unlock(password_);
    if (unlocked)
      unlocked_ = *std::move(unlocked);
    else if (is_needed)
      return unlocked.failure();
    else
      say("warning: " + unlocked.failure().message + ", but none is needed");
    return {};
  }

  /// Returns whether anything has changed.
  bool update_settings(boot_settings& settings, const std::string& uuid) const {
    const auto kept_key_wait_s = o_.kept_key_wait_s.value_or(settings.kept_key_wait_s);
    const bool is_same = settings.volumes[uuid] == entry_ && settings.wait_s == o_.boot_wait_s &&
                         settings.kept_key_wait_s == kept_key_wait_s &&
                         has_same_trust(settings, identity_.host, identity_.services);
    settings.host = identity_.host;
    settings.trusted = identity_.services;
    settings.wait_s = o_.boot_wait_s;
    settings.kept_key_wait_s = kept_key_wait_s;
    settings.volumes[uuid] = entry_;
    return !is_same;
  }

  /// Keeps the keys, and finishes what an interrupted run has left undone.
  result<void> keep_binding(bound_volume& v, const boot_settings& settings,
                            bool has_new_settings) const {
    if (plan_.has_stray_recovery_key)
      say("warning: a run with --replace was interrupted, so " + o_.device +
          " has two recovery keys. Keep both until you have repeated that run");
    else if (const auto key_slot = still_tested(v.volume, v.token.slot))
      CUSTOS_CHECK(remove_unused_slots(v.volume, v.token, *key_slot));
    if (in_.is_root() && v.token.attestation_key != identity_.attestation_key) {
      take_identity(v.token, identity_);
      CUSTOS_CHECK(save(v));
    }
    if (has_new_settings)
      CUSTOS_CHECK(save_settings(in_, settings));
    say(o_.device + " is already bound to the provider " + o_.provider +
        ", and keeps its key and its recovery key. " +
        (has_new_settings ? "The settings are updated. " : "") + "For new keys, add --replace");
    return {};
  }

  result<void> write_binding(bound_volume& v, const std::optional<host::root_token>& former,
                             const boot_settings& settings,
                             const luks::unlocked_slot& unlocked) const {
    const auto uuid = v.volume.uuid();
    CUSTOS_TRY(const auto passphrase, as_tested(v.volume, unlocked.slot.number));
    // The register lists the volume from here on, so a wrong passphrase must have failed before.
    CUSTOS_TRY(auto made, make_key(agent_, o_.provider, uuid, in_.kind));
    if (former)
      try_to_claim_key_slot(agent_, v.volume, *former);
    const bool is_users_passphrase = !own_slot(v.volume, passphrase.slot.number);
    v.token = std::move(made.token);
    take_identity(v.token, identity_);
    CUSTOS_TRY(v.token.quick_digest, luks::quick_digest_of(unlocked.volume_key, uuid));
    v.token.rekey = protocol::rekey_number_of(identity_.services);
    if (former && !plan_.makes_recovery_key)
      v.token.key.events = former->key.events; // The audit log must still learn of them.
    else if (!recipient_ && former && !former->recovery.sealed.empty())
      say("warning: the recovery key was sealed to a recipient, but the new one is only printed");
    const auto added =
        binding(v, former, passphrase, unlocked.volume_key).write(made.key, plan_, recipient_);
    if (!added) {
      if (!may_be_in_header(o_.device, v.token))
        give_up_key(agent_, in_, uuid, v.token);
      return added.failure();
    }
    auto finished = save_settings(in_, settings);
    if (finished)
      finished = remove_former_slots(v, former, *added);
    // With that record, a recovery key of an earlier release would count as missing.
    if (finished && is_users_passphrase && recovery_state_of(v) == recovery_state::tested)
      finished = record_passphrase_slot(v.volume, v.token, passphrase);
    if (!finished) {
      say("the new keys open " + o_.device +
          ", but the binding is not complete. Run the command again");
      return finished;
    }
    say(o_.device + " is bound to the provider " + o_.provider + ": key slot " +
        std::to_string(v.token.slot) + " has its key and slot " +
        std::to_string(v.token.recovery.slot) + " the recovery key" +
        (plan_.makes_recovery_key ? ". Both were tested" : ", which has not changed"));
    // A moved volume's former key belongs to another host.
    if (former && !o_.is_moved && !has_bound_twin(in_, v.volume))
      give_up_key(agent_, in_, uuid, *former);
    return {};
  }

  const host::agent_address& agent_;
  const folders& in_;
  const bind_options& o_;
  const passphrase_source& source_;
  const crypto::key& recipient_;
  const host_identity& identity_;
  bind_plan plan_;
  known_volume entry_;
  crypto::secret_bytes password_;
  std::optional<luks::unlocked_slot> unlocked_;
};

} // namespace

result<int> bind(const host::agent_address& agent, const folders& in, const bind_options& given,
                 const passphrase_source& source) {
  CUSTOS_TRY(const auto o, with_earlier_choices(in, given));
  CUSTOS_TRY(const auto uuid, check_bindable(o.device, in.kind));
  CUSTOS_TRY(const auto recipient, chosen_recipient(in, uuid, o.recovery_recipient));
  CUSTOS_TRY(const auto identity, ask_identity(agent));
  bind_run run(agent, in, o, source, recipient, identity);
  CUSTOS_TRY(const auto before, read_volume_state(in, o.device));
  CUSTOS_CHECK(run.prepare(before));

  // A prompt may have taken long, so the header and the settings are read again.
  CUSTOS_TRY(const auto lock, make_and_lock_settings(in));
  CUSTOS_TRY(auto now, read_volume_state(in, o.device));
  if (now.volume.uuid() != uuid)
    return make_error(errc::malformed, o.device + ": its UUID has changed. Run the command again");
  CUSTOS_TRY(const auto planned_for, before.volume.metadata());
  CUSTOS_TRY(const auto current, now.volume.metadata());
  if (current != planned_for || now.entry() != before.entry())
    CUSTOS_CHECK(run.prepare(now));
  return run.finish(std::move(now));
}

} // namespace custos::root

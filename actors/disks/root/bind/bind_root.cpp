#include "actors/disks/root/bind/bind_warnings.hpp"
#include "actors/disks/root/bind/given_up_keys.hpp"
#include "actors/disks/root/bind/passphrase.hpp"
#include "actors/disks/root/bind/recovery_key.hpp"
#include "actors/disks/root/bind/volume_key.hpp"
#include "actors/disks/root/crypttab.hpp"
#include "actors/disks/root/earlier/unrecorded_slot.hpp"
#include "actors/disks/root/own_slots.hpp"
#include "adapters/files/files.hpp"
#include "adapters/luks/quick_digest.hpp"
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

  /// Returns the slot of the new recovery key. After a failure, the new slots are removed again.
  result<tested_slot> write(const crypto::secret_bytes& key, const crypto::key& recipient) {
    auto written = add_and_switch(key, recipient);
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
                                 const tested_slot& recovery) {
  CUSTOS_CHECK(remove_unused_slots(v.volume, v.token, recovery));
  CUSTOS_CHECK(v.volume.set_token(host::recovery_token_type, std::nullopt));
  if (!former)
    return {};
  if (!v.volume.slot(former->slot) && !v.volume.slot(former->recovery.slot))
    say("the former key and the former recovery key no longer open " + v.volume.device());
  warn_of_unproven_slot(v.volume, former->slot, "the former key");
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
  if (const auto layout = volume.layout(); !layout)
    say("warning: the initramfs will not open " + layout.failure().message);
  for (const auto& problem : crypttab_problems(crypttab, volume))
    say("warning: " + problem);
  for (const auto& absent : absent_volumes(in, settings, volume.uuid()))
    say("warning: " + absent);
}

} // namespace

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

result<int> bind(const host::agent_address& agent, const folders& in, const bind_options& given,
                 crypto::secret_bytes known_passphrase) {
  CUSTOS_TRY(const auto o, with_earlier_choices(in, given));
  CUSTOS_TRY(const auto uuid, check_bindable(o.device, in.kind));
  CUSTOS_TRY(const auto recipient, chosen_recipient(in, uuid, o.recovery_recipient));
  CUSTOS_TRY(const auto identity, ask_identity(agent));
  if (const auto known = load_settings(in); known && known->volumes.contains(uuid))
    say(o.device + " is bound already. Binding it again replaces its recovery key");
  auto password = std::move(known_passphrase);
  if (password.empty()) {
    CUSTOS_TRY(password, read_passphrase(o.password_file, o.key_file, o.device));
  }

  // The prompt may have taken long, so the header and the settings are read again.
  CUSTOS_TRY(const auto lock, make_and_lock_settings(in));
  CUSTOS_TRY(auto settings, load_settings(in));
  CUSTOS_TRY(auto volume, luks::volume::open(o.device));
  if (volume.uuid() != uuid)
    return make_error(errc::malformed, o.device + ": its UUID has changed. Run the command again");
  CUSTOS_TRY(const auto former, former_token(volume, in.kind));
  CUSTOS_TRY(const auto unlocked, volume.unlock(password));
  CUSTOS_TRY(const auto passphrase, as_tested(volume, unlocked.slot.number));
  // The register lists the volume from here on, so a wrong passphrase must have failed before.
  CUSTOS_TRY(auto made, make_key(agent, o.provider, uuid, in.kind));
  if (former)
    try_to_claim_key_slot(agent, volume, *former);

  bound_volume v{std::move(volume), std::move(made.token)};
  take_identity(v.token, identity);
  CUSTOS_TRY(v.token.quick_digest, luks::quick_digest_of(unlocked.volume_key, uuid));
  v.token.rekey = protocol::rekey_number_of(identity.services);
  const bool is_interrupted = former && former->provider == o.provider &&
                              !settings.volumes.contains(uuid) && own_slot(v.volume, former->slot);
  settings.host = identity.host;
  settings.trusted = identity.services;
  settings.wait_s = o.boot_wait_s;
  settings.kept_key_wait_s = o.kept_key_wait_s.value_or(settings.kept_key_wait_s);
  if (!recipient && former && !former->recovery.sealed.empty())
    say("warning: the recovery key was sealed to a recipient, but the new one is only printed. "
        "Save it, or bind again with --recovery-recipient");
  const auto layout = v.volume.layout();
  settings.volumes[uuid] = {fingerprint_of(unlocked.volume_key),
                            recipient ? recipient.public_pem() : "", layout ? layout->segment : "",
                            o.provider};
  const auto recovery =
      binding(v, former, passphrase, unlocked.volume_key).write(made.key, recipient);
  if (!recovery) {
    // The header may have room for one binding only, which an interrupted command has written.
    if (is_interrupted && recovery.failure().code == errc::storage_failure) {
      CUSTOS_CHECK(save_settings(in, settings));
      say("the binding that " + o.device + " already has stays, and is now in the settings");
    }
    if (!may_be_in_header(o.device, v.token))
      give_up_key(agent, in, v.volume.uuid(), v.token);
    return recovery.failure();
  }
  auto finished = save_settings(in, settings);
  if (finished)
    finished = remove_former_slots(v, former, *recovery);
  if (finished)
    finished = record_passphrase_slot(v.volume, v.token, passphrase);
  if (!finished) {
    say("the new key and the new recovery key open " + o.device +
        ", but the binding is not complete. Run the command again");
    return finished.failure();
  }
  say(o.device + " is bound to the provider " + o.provider + ": key slot " +
      std::to_string(v.token.slot) + " has its key and slot " +
      std::to_string(v.token.recovery.slot) + " the recovery key. Both were tested");
  if (former && !o.is_moved) // A moved volume's former key belongs to another host.
    give_up_key(agent, in, v.volume.uuid(), *former);
  report_volume_keys(agent, in);
  for (const auto& way : other_ways_in(v, o.crypttab, o.from_clevis))
    say("warning: " + way.text + ". " + way.advice);
  if (!in.is_root())
    return runtime::exit_ok;
  warn_of_boot_obstacles(v.volume, in, settings, o.crypttab);
  if (made.opens_in_system)
    warn_of_missing_phase(o.provider);
  warn_of_unmarked_boot(agent, in, o.provider);
  warn_of_ambiguous_root();
  say("next, with the package custos-host-initramfs: `update-initramfs -u -k all`, or `dracut "
      "--force --regenerate-all`");
  return runtime::exit_ok;
}

} // namespace custos::root

#include "actors/disks/root/bind/recovery_key.hpp"

#include "actors/disks/root/own_slots.hpp"
#include "actors/host/agent/short_certificate.hpp"
#include "adapters/files/files.hpp"
#include "adapters/jose/jose.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/process/private_key_file.hpp"

#include <ctime>
#include <unistd.h>
#include <utility>

namespace custos::root {

namespace {

/// More than a key slot and its record take in the header.
constexpr std::size_t replacement_room_bytes = 600;
constexpr std::size_t recipient_name_bytes_max = 256;

result<std::string> recipient_name_in(const std::string& sealed) {
  CUSTOS_TRY(const auto text, crypto::from_base64url(sealed.substr(0, sealed.find('.'))));
  CUSTOS_TRY(auto header, json::parse_object(as_text(text)));
  return header.string("kid", recipient_name_bytes_max);
}

/// Fails if the current key is sealed to another recipient. Then the settings are older than the
/// binding, and the private key of their recipient may be lost.
result<void> check_same_recipient(const bound_volume& v, const crypto::key& recipient) {
  if (is_sealed_to(v.token.recovery.sealed, recipient))
    return {};
  return make_error(
      errc::forbidden,
      v.volume.device() +
          ": the recovery key that was shown is not replaced, because the settings "
          "name another recipient. Bind the volume with --replace, and make a new initramfs");
}

/// Adds a key slot with a new sealed key, and then makes it the recovery key in one write.
result<void> switch_recovery_key(bound_volume& v, const crypto::secret_bytes& volume_key,
                                 const crypto::key& recipient) {
  const auto fresh = host::make_recovery_key();
  auto next = v.token.recovery;
  CUSTOS_CHECK(seal_recovery_key(next, recipient, fresh));
  CUSTOS_TRY(const auto added, add_own_slots(v.volume, v.token, volume_key, {&fresh}, {}));
  next.slot = added.front().slot.number;
  std::swap(v.token.recovery, next);
  auto saved = save(v);
  if (!saved)
    std::swap(v.token.recovery, next);
  return saved;
}

/// Removes the slots that failed replacements have left, also if the recovery slot is gone.
result<void> remove_failed_replacements(bound_volume& v, const tested_slot& key_slot) {
  CUSTOS_CHECK(remove_replaced_slots(v));
  if (v.token.slot != key_slot.slot.number || !v.token.recovery.shown)
    return {};
  return remove_unused_slots(v.volume, v.token, key_slot);
}

/// Does the work of replace_recovery_key(), once its arguments are checked.
result<void> replace_shown_key(bound_volume& v, const crypto::secret_bytes& volume_key,
                               const crypto::key& recipient) {
  CUSTOS_TRY(const auto key_slot, as_tested(v.volume, v.token.slot));
  CUSTOS_CHECK(remove_unused_slots(v.volume, v.token, key_slot));
  const int shown = v.token.recovery.slot;
  const bool is_own = own_slot(v.volume, shown).has_value();
  if (auto switched = switch_recovery_key(v, volume_key, recipient); !switched) {
    if (const auto removed = remove_failed_replacements(v, key_slot); !removed)
      say(removed.failure().message);
    switched.failure().message.insert(0, "the recovery key that was shown is not replaced yet: ");
    return switched;
  }
  CUSTOS_CHECK(remove_replaced_slots(v));
  if (is_own || !v.volume.slot(shown)) {
    say(v.volume.device() + ": the recovery key that was shown is replaced");
    return {};
  }
  say(v.volume.device() + " has a new recovery key");
  warn_of_unproven_slot(v.volume, shown, "the recovery key that was shown");
  return {};
}

/// Returns the key, once it has opened the volume. Re-encryption may have moved it to another slot.
result<crypto::secret_bytes> open_sealed_key(const luks::volume& volume,
                                             const host::recovery_slot& recovery,
                                             const std::string& key_file) {
  if (recovery.sealed.empty())
    return make_error(errc::not_found, volume.device() +
                                           ": its recovery key was printed when it was bound, "
                                           "and is kept nowhere");
  CUSTOS_TRY(const auto private_key, runtime::read_private_key(key_file));
  auto key = jose::decrypt_ecdh_es_a256kw(private_key, recovery.sealed);
  if (!key)
    return field_error(errc::forbidden, key_file, "the recovery key is sealed to another key");
  if (auto opens = volume.test(recovery.slot, *key); !opens && !volume.unlock(*key))
    return opens.failure();
  return key;
}

/// Notes in the header that the key was shown. The note alone fits even into a full header.
result<void> note_shown(bound_volume& v) {
  const auto events = v.token.key.events;
  v.token.recovery.shown = true;
  host::add_event(v.token.key.events, recovery_key_shown, std::time(nullptr));
  if (auto saved = save(v); saved || saved.failure().check != luks::header_full_check)
    return saved;
  say("warning: the header of " + v.volume.device() +
      " is full, so the audit log will not learn that the recovery key was shown");
  v.token.key.events = events;
  return save(v);
}

} // namespace

result<crypto::key> read_recipient(const std::string& file) {
  CUSTOS_TRY(const auto pem, files::read_text_file(file, files::pem_file_bytes_max));
  auto key = crypto::public_key_from_pem(as_bytes(pem));
  if (!key || key->type() != crypto::key_type::p256)
    return field_error(errc::malformed, file, "expected a public key on P-256, in PEM");
  return key;
}

result<void> seal_recovery_key(host::recovery_slot& slot, const crypto::key& recipient,
                               const crypto::secret_bytes& recovery_key) {
  CUSTOS_TRY(const auto name, jose::thumbprint(recipient));
  CUSTOS_TRY(slot.sealed,
             jose::encrypt_ecdh_es_a256kw(recipient, name, recovery_key.reveal_secret()));
  slot.shown = false;
  return {};
}

bool is_sealed_to(const std::string& sealed, const crypto::key& recipient) {
  const auto current = recipient_name_in(sealed);
  const auto known = jose::thumbprint(recipient);
  return current && known && *current == *known;
}

result<void> replace_recovery_key(bound_volume& v, const crypto::secret_bytes& key,
                                  const std::string& recipient_pem) {
  CUSTOS_CHECK(remove_replaced_slots(v));
  if (!v.token.recovery.shown)
    return {};
  if (recipient_pem.empty())
    return make_error(errc::not_found, "no recipient is known for a new recovery key");
  CUSTOS_TRY(const auto recipient, crypto::public_key_from_pem(as_bytes(recipient_pem)));
  CUSTOS_CHECK(check_same_recipient(v, recipient));
  CUSTOS_TRY(const auto volume_key, v.volume.volume_key(key, v.token.slot));
  if (v.volume.free_metadata_bytes() < replacement_room_bytes && !v.token.ak_certificate.empty()) {
    v.token.ak_certificate = host::shorten_ak_certificate(v.token.ak_certificate);
    CUSTOS_CHECK(save(v));
  }
  return replace_shown_key(v, volume_key, recipient);
}

result<void> remove_replaced_slots(bound_volume& v) {
  // A failed write may have reached the disk, so only the header that is there now counts.
  CUSTOS_TRY(auto current, open_bound(v.volume.device()));
  if (current.volume.uuid() != v.volume.uuid())
    return make_error(errc::malformed, v.volume.device() + ": its UUID has changed");
  std::swap(v, current);
  if (v.token.recovery.sealed.empty() || !own_slot(v.volume, v.token.recovery.slot))
    return {};
  const auto recovery = still_tested(v.volume, v.token.recovery.slot);
  if (!recovery)
    return {};
  return remove_unused_slots(v.volume, v.token, *recovery);
}

result<void> maintain_slots(bound_volume& v, const crypto::secret_bytes& key,
                            const std::string& recipient_pem) {
  CUSTOS_CHECK(replace_recovery_key(v, key, recipient_pem));
  return claim_slot(v.volume, v.token, v.token.slot, key);
}

result<void> print_recovery_key(const crypto::secret_bytes& recovery_key) {
  if (!files::write_all(STDOUT_FILENO, recovery_key.reveal_secret()) ||
      !files::write_all(STDOUT_FILENO, as_bytes("\n")))
    return make_error(errc::storage_failure, "standard output cannot be written");
  return {};
}

result<int> show_recovery_key(const std::string& device, const std::string& key_file) {
  CUSTOS_TRY(auto volume, luks::volume::open(device));
  if (const auto left = volume.token(host::recovery_token_type);
      left && !volume.token(host::root_token_type) &&
      !volume.token(host::token_type_of(host::volume_kind::data))) {
    CUSTOS_TRY(const auto recovery, host::read_recovery_token(*left));
    CUSTOS_TRY(const auto key, open_sealed_key(volume, recovery, key_file));
    CUSTOS_CHECK(print_recovery_key(key));
    return runtime::exit_ok;
  }
  CUSTOS_TRY(auto v, open_bound(device));
  CUSTOS_TRY(const auto key, open_sealed_key(v.volume, v.token.recovery, key_file));
  if (auto noted = note_shown(v); !noted) {
    noted.failure().message += ". If the disk cannot be written, use this command on a copy from "
                               "`cryptsetup luksHeaderBackup`";
    return noted.failure();
  }
  if (const auto claimed = claim_slot(v.volume, v.token, v.token.recovery.slot, key); !claimed)
    say("warning: this key will not be removed when it is replaced: " + claimed.failure().message);
  CUSTOS_CHECK(print_recovery_key(key));
  say("the host reports this to the audit log, and replaces the recovery key when a node next "
      "opens "
      "the volume");
  return runtime::exit_ok;
}

} // namespace custos::root

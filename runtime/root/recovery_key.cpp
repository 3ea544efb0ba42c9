#include "runtime/root/recovery_key.hpp"

#include "adapters/jose/jose.hpp"
#include "runtime/exit_codes.hpp"
#include "runtime/files.hpp"

#include <ctime>
#include <unistd.h>

namespace custos::root {

result<crypto::key> read_recipient(const std::string& file) {
  CUSTOS_TRY(const auto pem, runtime::read_text_file(file, runtime::pem_file_bytes_max));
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

result<void> replace_recovery_key(bound_volume& v, const crypto::secret_bytes& key,
                                  const std::string& recipient_pem) {
  if (recipient_pem.empty())
    return make_error(errc::not_found, "no recipient is known for a new recovery key");
  CUSTOS_TRY(const auto recipient, crypto::public_key_from_pem(as_bytes(recipient_pem)));
  CUSTOS_TRY(const auto volume_key, v.volume.volume_key(key, v.token.slot));
  const auto fresh = host::make_recovery_key();
  auto next = v.token.recovery;
  CUSTOS_CHECK(seal_recovery_key(next, recipient, fresh));
  // The old one goes first: after a crash the header still says that it has to be replaced.
  CUSTOS_CHECK(v.volume.remove_slot(v.token.recovery.slot));
  CUSTOS_TRY(next.slot, add_tested_slot(v.volume, volume_key, fresh));
  v.token.recovery = std::move(next);
  CUSTOS_CHECK(save(v));
  say(v.volume.device() + ": the recovery key that was shown is replaced");
  return {};
}

result<void> print_recovery_key(const crypto::secret_bytes& recovery_key) {
  if (!runtime::write_all(STDOUT_FILENO, recovery_key.reveal_secret()) ||
      !runtime::write_all(STDOUT_FILENO, as_bytes("\n")))
    return make_error(errc::storage_failure, "standard output cannot be written");
  return {};
}

result<int> show_recovery_key(const std::string& device, const std::string& key_file) {
  CUSTOS_TRY(auto v, open_bound(device));
  auto& recovery = v.token.recovery;
  if (recovery.sealed.empty())
    return make_error(errc::not_found, device + ": its recovery key was printed when it was bound, "
                                                "and is kept nowhere");
  CUSTOS_TRY(const auto private_key, runtime::read_private_key(key_file));
  const auto key = jose::decrypt_ecdh_es_a256kw(private_key, recovery.sealed);
  if (!key)
    return field_error(errc::forbidden, key_file, "the recovery key is sealed to another key");
  CUSTOS_CHECK(v.volume.test(recovery.slot, *key));
  recovery.shown = true;
  host::add_event(v.token.key.events, recovery_key_shown, std::time(nullptr));
  CUSTOS_CHECK(save(v));
  CUSTOS_CHECK(print_recovery_key(*key));
  say("the host reports this to the audit log, and replaces the recovery key when a node next "
      "opens "
      "the volume");
  return runtime::exit_ok;
}

} // namespace custos::root

#include "actors/disks/root/own_slots.hpp"
#include "actors/host/keys/ciphertext_file.hpp"
#include "adapters/process/exit_codes.hpp"

#include <algorithm>
#include <optional>

namespace custos::root {

namespace {

/// Returns the slots that can hold a key from Custos: the recorded ones, or all with a quick
/// derivation if the record is lost too.
std::vector<int> possible_custos_slots(const luks::volume& volume) {
  std::vector<int> recorded;
  std::vector<int> quick;
  for (const auto& slot : volume.slots()) {
    if (own_slot(volume, slot.number))
      recorded.push_back(slot.number);
    if (slot.has_quick_kdf)
      quick.push_back(slot.number);
  }
  return recorded.empty() ? quick : recorded;
}

/// Tests the slots of a data volume. Only the initramfs gets the key of a root volume.
result<int> find_restored_key_slot(const host::agent_address& agent, bound_volume& v, int given) {
  auto slots = given < 0 ? possible_custos_slots(v.volume) : std::vector<int>{given};
  std::optional<crypto::secret_bytes> key;
  if (v.token.kind != host::volume_kind::root) {
    CUSTOS_TRY(key, ask_key(agent, v.token));
  }
  std::erase_if(slots, [&](int slot) {
    return !v.volume.slot(slot) || slot == recorded_recovery_slot(v.volume) ||
           (key && !v.volume.test(slot, *key));
  });
  if (slots.empty())
    return make_error(errc::not_found, v.volume.device() +
                                           " has no key slot for this key: choose another key of "
                                           "`custos key list`, or run `custos-host " +
                                           bind_command(v.token.kind) + "`");
  if (slots.size() > 1 && !key)
    return field_error(errc::invalid_argument, "--key-slot",
                       "the key cannot be tested outside the initramfs, and several slots may "
                       "hold it. Name the one that `bind-root` printed; see `cryptsetup luksDump`");
  v.token.is_untested = !key;
  if (!key) {
    // This comes last, because the register then gives up the volume's other keys.
    CUSTOS_CHECK(test_root_key(agent, v.token));
    say("only the initramfs gets this key, so it was not tested. Have a passphrase ready at the "
        "next boot");
  }
  return slots.front();
}

/// Returns whether the token has this key already. A rewrap may have changed its ciphertext.
bool is_restored(const host::agent_address& agent, const luks::volume& volume,
                 host::root_token token, const host::ciphertext_file& file, int slot) {
  if (file.context != token.key.context || (slot >= 0 && slot != token.slot))
    return false;
  if (file.ciphertext == token.key.ciphertext)
    return true;
  if (token.kind == host::volume_kind::root || !ask_key(agent, token))
    return false;
  token.provider = file.provider;
  token.key.ciphertext = file.ciphertext;
  const auto key = ask_key(agent, token);
  return key && volume.test(token.slot, *key);
}

/// Without a record, returns a free number, so that the checks report a missing recovery key.
result<int> restored_recovery_slot(const luks::volume& volume) {
  constexpr int key_slots_max = 32;
  if (const auto recorded = recorded_recovery_slot(volume))
    return *recorded;
  for (int slot = key_slots_max - 1; slot >= 0; --slot)
    if (!volume.slot(slot))
      return slot;
  return make_error(errc::storage_failure, volume.device() + ": all key slots are in use");
}

} // namespace

result<int> restore_token(const host::agent_address& agent, const folders& in,
                          const restore_options& o) {
  CUSTOS_TRY(const auto file, host::read_ciphertext_file(o.ciphertext));
  CUSTOS_TRY(const auto identity, ask_identity(agent));
  CUSTOS_TRY(const auto lock, lock_settings(in));
  CUSTOS_TRY(const auto settings, load_settings(in));
  CUSTOS_TRY(auto volume, luks::volume::open(o.device));
  CUSTOS_CHECK(check_kind(volume, in.kind));
  if (const auto token = read_token(volume);
      token && *token && is_restored(agent, volume, **token, file, o.key_slot)) {
    say("the token of " + o.device + " has this key already");
    return runtime::exit_ok;
  }
  if (volume.token(host::token_type_of(in.kind)))
    return make_error(errc::already_exists, o.device + " has its token, which is not overwritten");
  const auto uuid = volume.uuid();
  if (file.context.empty())
    return field_error(errc::invalid_argument, "--ciphertext",
                       o.ciphertext +
                           ".context is missing or empty. Copy it along with the ciphertext");
  if (file.context != host::volume_context(in.kind, uuid))
    return field_error(errc::invalid_argument, "--ciphertext",
                       o.ciphertext + " and its .context file do not belong to the volume " + uuid +
                           ": look for that UUID in `custos key list --kind " +
                           (in.is_root() ? "root`" : "disk`"));
  const auto known = settings.volumes.find(uuid);
  if (known == settings.volumes.end())
    return make_error(errc::not_found, o.device + " is not bound on this host: `custos-host " +
                                           bind_command(in.kind) + "` does that");
  bound_volume v{std::move(volume), {}};
  v.token.kind = in.kind;
  v.token.provider = file.provider;
  v.token.key = {file.ciphertext, file.context};
  take_identity(v.token, identity);
  v.token.ak_certificate.clear();
  CUSTOS_TRY(v.token.slot, find_restored_key_slot(agent, v, o.key_slot));
  CUSTOS_TRY(v.token.recovery.slot, restored_recovery_slot(v.volume));
  // This assigns the slot, which save() does only for a recorded one. save() then adds the
  // certificate as far as the header has room.
  CUSTOS_CHECK(write_token(v.volume, host::token_type_of(in.kind), host::token_document(v.token)));
  take_identity(v.token, identity);
  CUSTOS_CHECK(save(v));
  say("the token of " + o.device + " is restored, for key slot " + std::to_string(v.token.slot));
  if (!known->second.recipient.empty() || !recorded_recovery_slot(v.volume))
    say("warning: the header no longer has what Custos knew about the recovery key. Run "
        "`custos-host " +
        bind_command(in.kind) + " --replace` to get a new one");
  return runtime::exit_ok;
}

} // namespace custos::root

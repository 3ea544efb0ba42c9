#include "runtime/exit_codes.hpp"
#include "runtime/password_input.hpp"
#include "runtime/root/bind_warnings.hpp"
#include "runtime/root/recovery_key.hpp"

#include <boost/json.hpp>

namespace custos::root {

namespace {

constexpr unsigned root_key_bytes = 64;

struct new_key {
  host::root_token token;
  crypto::secret_bytes key;
  bool opens_in_system = false;
};

/// A new key whose ciphertext was seen to open, as far as the running system may see that.
result<new_key> make_key(const runtime::agent_address& agent, const std::string& provider,
                         const std::string& uuid) {
  new_key out;
  out.token.provider = provider;
  out.token.key.context = to_bytes("root:" + uuid);
  CUSTOS_TRY(auto answer,
             runtime::ask_agent(
                 agent, boost::json::object{{"op", "generate"},
                                            {"provider", provider},
                                            {"bytes", root_key_bytes},
                                            {"context", crypto::base64url(out.token.key.context)},
                                            {"keep", false}}));
  CUSTOS_TRY(out.token.key.ciphertext, answer.base64url("ciphertext", kek_ciphertext_bytes_max));
  CUSTOS_TRY(out.key, runtime::key_of(answer));
  const auto again = ask_key(agent, out.token);
  if (!again && again.failure().check != "gate-phase")
    return again.failure();
  if (again && !crypto::equal(again->reveal_secret(), out.key.reveal_secret()))
    return make_error(errc::crypto_failure, "the new key's ciphertext opens to another key");
  out.opens_in_system = again.ok();
  return out;
}

/// Slots that are added stay only if all went well.
result<void> write_slots(bound_volume& v, const crypto::secret_bytes& volume_key,
                         const crypto::secret_bytes& key,
                         const crypto::secret_bytes& recovery_key) {
  std::vector<int> added;
  const auto write = [&]() -> result<void> {
    CUSTOS_TRY(v.token.slot, add_tested_slot(v.volume, volume_key, key));
    added.push_back(v.token.slot);
    CUSTOS_TRY(v.token.recovery.slot, add_tested_slot(v.volume, volume_key, recovery_key));
    added.push_back(v.token.recovery.slot);
    return save(v);
  };
  auto written = write();
  if (!written)
    for (const int slot : added)
      if (auto removed = v.volume.remove_slot(slot); !removed)
        say(removed.failure().message);
  return written;
}

/// Nothing: the volume is not bound. One that cannot be read is not overwritten: nobody would know
/// any more which key slots are its.
result<std::optional<host::root_token>> former_token(const std::string& device) {
  auto bound = open_bound(device);
  if (bound)
    return std::optional(std::move(bound->token));
  auto why = std::move(bound).failure();
  if (why.code == errc::not_found)
    return std::optional<host::root_token>();
  why.message += ". Use the release that bound it, or remove that token and its key slots, which "
                 "`cryptsetup luksDump` shows";
  return why;
}

result<void> remove_former_slots(bound_volume& v, const host::root_token& former) {
  for (const int slot : {former.slot, former.recovery.slot})
    if (slot != v.token.slot && slot != v.token.recovery.slot) // or somebody had freed it
      CUSTOS_CHECK(v.volume.remove_slot(slot));
  say("the former key and the former recovery key no longer open " + v.volume.device());
  return {};
}

} // namespace

result<int> bind(const runtime::agent_address& agent, const folders& in, const bind_options& o) {
  CUSTOS_TRY(auto volume, luks::volume::open(o.device));
  CUSTOS_TRY(const auto former, former_token(o.device));
  CUSTOS_TRY(auto settings, load_settings(in));
  crypto::key recipient;
  if (!o.recovery_recipient.empty()) {
    CUSTOS_TRY(recipient, read_recipient(o.recovery_recipient));
  }
  CUSTOS_TRY(const auto identity, ask_identity(agent));
  CUSTOS_TRY(auto made, make_key(agent, o.provider, volume.uuid()));
  CUSTOS_TRY(const auto password, runtime::read_password(o.password_file, o.device, false));
  CUSTOS_TRY(const auto volume_key, volume.volume_key(password));

  bound_volume v{std::move(volume), std::move(made.token)};
  take_identity(v.token, identity);
  const auto recovery_key = host::make_recovery_key();
  if (recipient)
    CUSTOS_CHECK(seal_recovery_key(v.token.recovery, recipient, recovery_key));
  CUSTOS_CHECK(write_slots(v, volume_key, made.key, recovery_key));
  if (!recipient) {
    say("this is the recovery key. It is shown only now: keep it away from this machine");
    CUSTOS_CHECK(print_recovery_key(recovery_key));
  }
  if (former)
    CUSTOS_CHECK(remove_former_slots(v, *former));

  settings.host = identity.host;
  settings.trusted = identity.services;
  settings.wait_s = o.boot_wait_s;
  const auto layout = v.volume.layout();
  settings.volumes[v.volume.uuid()] = {fingerprint_of(volume_key),
                                       recipient ? recipient.public_pem() : "",
                                       layout ? layout->segment : ""};
  CUSTOS_CHECK(save_settings(in, settings));
  say(o.device + " is bound to the provider " + o.provider + ": key slot " +
      std::to_string(v.token.slot) + " has its key and slot " +
      std::to_string(v.token.recovery.slot) + " the recovery key. Both were tested");
  if (!layout)
    say("warning: the initramfs will not open " + layout.failure().message);
  if (made.opens_in_system)
    warn_of_missing_phase(o.provider);
  warn_of_unmarked_boot(agent, in, o.provider);
  warn_of_ambiguous_root();
  say("next, with the package custos-host-initramfs: `update-initramfs -u -k all`, or `dracut "
      "--force --regenerate-all`");
  return runtime::exit_ok;
}

result<int> unbind(const folders& in, const std::string& device) {
  CUSTOS_TRY(auto v, open_bound(device));
  CUSTOS_TRY(auto settings, load_settings(in));
  if (!v.token.recovery.sealed.empty() && !v.token.recovery.shown)
    return make_error(errc::forbidden,
                      device + ": its sealed recovery key would be lost, and may be the only key. "
                               "Get it first: `custos-host show-recovery-key`");
  CUSTOS_CHECK(v.volume.remove_slot(v.token.slot));
  CUSTOS_CHECK(v.volume.set_token(host::root_token_type, std::nullopt));
  settings.volumes.erase(v.volume.uuid());
  CUSTOS_CHECK(save_settings(in, settings));
  say(device + " is no longer bound. Its passphrases and its recovery key still open it");
  say("next: `update-initramfs -u`, or `dracut --force`");
  return runtime::exit_ok;
}

} // namespace custos::root

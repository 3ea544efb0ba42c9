// `custos-host restore-volume` and `show-recovery-key` for a dataset.

#include "actors/disks/datasets/commands.hpp"
#include "actors/disks/datasets/wrapping_key.hpp"
#include "actors/disks/root/bind/recovery_key.hpp"
#include "actors/host/keys/ciphertext_file.hpp"
#include "adapters/jose/jose.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/process/private_key_file.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/zfs/datasets.hpp"

#include <ctime>

namespace custos::datasets {

namespace {

/// Notes that the key was shown. A pool that cannot be written must not keep the key from its
/// owner, so a failure is only a warning.
void note_shown_key(const std::string& name, dataset_keys& keys, dataset_key& shown) {
  shown.is_shown = true;
  host::add_event(shown.item.events, recovery_key_shown, std::time(nullptr));
  if (const auto noted = store_keys(name, keys); !noted)
    root::say("warning: this is not audited, and the key stays valid until you bind the dataset "
              "with --replace: " +
              noted.failure().message);
  else
    root::say("the host reports this to the audit log, and replaces the recovery key within an "
              "hour of the dataset being open while a server gives its key");
}

} // namespace

result<int> restore(const host::agent_address& agent, const root::folders& in,
                    const root::restore_options& o) {
  CUSTOS_TRY(const auto file, host::read_ciphertext_file(o.ciphertext));
  CUSTOS_TRY(const auto lock, lock_datasets(in));
  CUSTOS_TRY(const auto all, load_datasets(in));
  const auto* const known = all.find(o.device);
  if (known == nullptr)
    return make_error(errc::not_found,
                      o.device + " is not bound on this host: `custos-host bind` does that");
  CUSTOS_TRY(const auto keys, stored_keys(o.device));
  if (!keys.empty() && !find_working_key(agent, o.device, keys, known))
    return make_error(errc::already_exists,
                      o.device + " has its property, which is not overwritten");
  auto working =
      find_working_key(agent, o.device, {{file.provider, {file.ciphertext, file.context}}}, known);
  if (!working && working.failure().code == errc::forbidden && working.failure().check.empty())
    return field_error(errc::invalid_argument, "--ciphertext",
                       o.ciphertext + " and its .context file do not open " + o.device +
                           ": look for that name in `custos key list --kind disk`");
  if (!working)
    return working.failure();
  if (!keys.empty()) {
    root::say("the property of " + o.device + " has this key already");
    return runtime::exit_ok;
  }
  CUSTOS_CHECK(store_keys(o.device, {working->stored}));
  root::say("the property of " + o.device + " is restored, and its key was tested");
  if (!known->recipient.empty())
    root::say("warning: the sealed recovery key was lost with the property. To get a new one, run "
              "`custos-host bind --replace " +
              text::shell_operand(o.device) + "`");
  return runtime::exit_ok;
}

result<int> show_recovery_key(const root::folders& in, const std::string& name,
                              const std::string& key_file) {
  CUSTOS_TRY(const auto private_key, runtime::read_private_key(key_file));
  CUSTOS_TRY(const auto lock, lock_datasets(in));
  CUSTOS_TRY(auto keys, stored_keys(name));
  auto why = make_error(errc::not_found, name + " has no sealed recovery key. Use the one that was "
                                                "printed, or `custos backup open-key`");
  for (auto& key : keys) {
    if (key.sealed.empty())
      continue;
    const auto passphrase = jose::decrypt_ecdh_es_a256kw(private_key, key.sealed);
    const auto opens = passphrase ? zfs::test_key(name, *passphrase)
                                  : field_error(errc::forbidden, key_file,
                                                "the recovery key is sealed to another key");
    if (opens) {
      note_shown_key(name, keys, key);
      CUSTOS_CHECK(root::print_recovery_key(*passphrase));
      return runtime::exit_ok;
    }
    why = opens.failure();
  }
  return why;
}

} // namespace custos::datasets

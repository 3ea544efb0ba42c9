// The part of `custos-host refresh-volumes` that concerns datasets.

#include "actors/disks/datasets/commands.hpp"
#include "actors/disks/datasets/dataset_tree.hpp"
#include "actors/disks/datasets/wrapping_key.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/zfs/datasets.hpp"
#include "messages/protocol/gateway/key_wire.hpp"
#include "messages/protocol/rekey/service_rekey.hpp"

#include <boost/json.hpp>

namespace custos::datasets {

namespace {

/// Reports the key's events, and stores its ciphertext under the current primary key once that has
/// opened to the same passphrase.
result<void> rewrap_dataset_key(const host::agent_address& agent, const std::string& name,
                                working_key& working) {
  auto& key = working.stored;
  auto question = gateway::json_of(key.item);
  question["op"] = "rewrap-key";
  question["provider"] = key.provider;
  CUSTOS_TRY(auto answer, host::ask_agent(agent, question));
  CUSTOS_TRY(auto ciphertext, answer.base64url("ciphertext", kek_ciphertext_bytes_max));
  if (ciphertext == key.item.ciphertext && key.item.events.empty())
    return {};
  key.item = {std::move(ciphertext), key.item.context};
  CUSTOS_TRY(const auto again, ask_passphrase(agent, name, key, true));
  if (!crypto::equal(again.reveal_secret(), working.passphrase.reveal_secret()))
    return make_error(errc::crypto_failure, name + ": its new ciphertext opens to another key");
  return store_keys(name, {key});
}

result<void> refresh_dataset(const host::agent_address& agent, const root::folders& in,
                             known_dataset known, std::int64_t rekey) {
  CUSTOS_TRY(const auto tree, zfs::list_tree(known.name));
  CUSTOS_CHECK(check_identity(tree.front(), known));
  CUSTOS_TRY(const auto keys, stored_keys(known.name));
  CUSTOS_TRY(auto working, find_working_key(agent, known.name, keys, &known, true));
  CUSTOS_CHECK(keep_only(agent, in, known, keys, working));
  CUSTOS_CHECK(rewrap_dataset_key(agent, known.name, working));
  if (!working.stored.is_shown && working.stored.rekey >= rekey)
    return {};
  const auto which = known.name + (working.stored.is_shown ? ": the recovery key that was shown"
                                                           : ": its key from before the rekey");
  // Without a recipient, nobody would have the new recovery key.
  if (known.recipient.empty() || working.stored.sealed.empty() || !tree.front().is_key_loaded) {
    root::say("warning: " + which +
              " still opens it. To replace it, run `custos-host bind --replace " +
              text::shell_operand(known.name) + "`");
    return {};
  }
  CUSTOS_CHECK(replace_key(agent, in, known, {working.stored}));
  root::say(which + " is replaced");
  return {};
}

} // namespace

result<int> refresh(const host::agent_address& agent, const root::folders& in,
                    const root::error_printer& complain) {
  if (const auto before = load_datasets(in); before && before->datasets.empty())
    return runtime::exit_ok;
  CUSTOS_TRY(const auto lock, lock_datasets(in));
  CUSTOS_TRY(const auto all, load_datasets(in));
  CUSTOS_TRY(const auto identity, root::ask_identity(agent));
  int code = runtime::exit_ok;
  for (const auto& known : all.datasets)
    if (const auto done =
            refresh_dataset(agent, in, known, protocol::rekey_number_of(identity.services));
        !done)
      code = complain(done.failure());
  return code;
}

} // namespace custos::datasets

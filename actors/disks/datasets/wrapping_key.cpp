#include "actors/disks/datasets/wrapping_key.hpp"

#include "actors/disks/root/bind/given_up_keys.hpp"
#include "actors/disks/root/bind/recovery_key.hpp"
#include "actors/host/client/key_line.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/zfs/datasets.hpp"
#include "messages/protocol/rekey/service_rekey.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::datasets {

namespace {

/// A provider encrypts up to 64 bytes, so this is seven of a recovery key's groups: 224 bits.
constexpr std::size_t passphrase_bytes = 62;

bytes dataset_context(const known_dataset& known) {
  return host::volume_context(host::volume_kind::data, volume_id_of(known.guid));
}

boost::json::object question_about(const char* op, const std::string& name,
                                   const dataset_key& key) {
  boost::json::object out{
      {"op", op}, {"provider", key.provider}, {"context", crypto::base64url(key.item.context)}};
  if (!name.empty())
    out["label"] = {{"kind", "disk"}, {"name", "ZFS=" + name}};
  return out;
}

/// Returns a new key whose ciphertext was seen to open.
result<working_key> make_dataset_key(const host::agent_address& agent, const known_dataset& known,
                                     std::int64_t rekey) {
  working_key out{{known.provider, {{}, dataset_context(known)}, rekey}, host::make_recovery_key()};
  out.passphrase.shrink(passphrase_bytes);
  if (!known.recipient.empty()) {
    CUSTOS_TRY(const auto recipient, crypto::public_key_from_pem(as_bytes(known.recipient)));
    host::recovery_slot recovery;
    CUSTOS_CHECK(root::seal_recovery_key(recovery, recipient, out.passphrase));
    out.stored.sealed = recovery.sealed;
  }
  CUSTOS_TRY(
      auto answer,
      host::ask_agent(agent, host::key_line(out.passphrase,
                                            question_about("encrypt", known.name, out.stored))));
  CUSTOS_TRY(out.stored.item.ciphertext, answer.base64url("ciphertext", kek_ciphertext_bytes_max));
  // This also lets the agent keep the key in the TPM, before the dataset depends on it.
  CUSTOS_TRY(const auto again, ask_passphrase(agent, known.name, out.stored, true));
  if (!crypto::equal(again.reveal_secret(), out.passphrase.reveal_secret()))
    return make_error(errc::crypto_failure, "the new key's ciphertext opens to another key");
  return out;
}

result<void> switch_to(const host::agent_address& agent, const root::folders& in,
                       known_dataset& known, const dataset_keys& keys, const working_key& next) {
  CUSTOS_CHECK(zfs::change_key(known.name, next.passphrase));
  CUSTOS_CHECK(zfs::test_key(known.name, next.passphrase));
  return keep_only(agent, in, known, keys, next);
}

} // namespace

result<dataset_keys> stored_keys(const std::string& name) {
  CUSTOS_TRY(const auto value, zfs::own_property(name, protocol::dataset_property));
  auto keys = protocol::read_dataset_binding(value);
  if (keys)
    return keys;
  const auto& why = keys.failure();
  return make_error(
      why.code, "the property " + std::string(protocol::dataset_property) + " of " + name +
                    " cannot be used: " + why.message +
                    (why.code == errc::unsupported
                         ? ". Upgrade this host"
                         : ". Remove it with `zfs inherit`, and run `custos-host restore-volume`"));
}

result<void> store_keys(const std::string& name, const dataset_keys& keys) {
  CUSTOS_TRY(const auto value, protocol::encode_dataset_binding(keys));
  return zfs::set_property(name, protocol::dataset_property, value);
}

bool looks_like_recovery_key(const crypto::secret_bytes& passphrase) {
  constexpr std::ptrdiff_t dashes = 6;
  const auto text = as_text(passphrase.reveal_secret());
  return text.size() == passphrase_bytes && std::ranges::count(text, '-') == dashes;
}

bool is_key_of(const known_dataset& known, const dataset_key& key) {
  return key.item.context == dataset_context(known);
}

std::string fingerprint_of_key(const crypto::secret_bytes& passphrase) {
  return crypto::hex(root::fingerprint_of(passphrase));
}

result<crypto::secret_bytes> ask_passphrase(const host::agent_address& agent,
                                            const std::string& name, const dataset_key& key,
                                            bool keep) {
  auto question = question_about("decrypt", name, key);
  question["ciphertext"] = crypto::base64url(key.item.ciphertext);
  question["keep"] = keep;
  CUSTOS_TRY(auto answer, host::ask_agent(agent, question));
  return host::key_of(answer);
}

result<working_key> find_working_key(const host::agent_address& agent, const std::string& name,
                                     const dataset_keys& keys, const known_dataset* known,
                                     bool keep) {
  if (keys.empty())
    return make_error(errc::not_found,
                      name + " has lost its property " + protocol::dataset_property +
                          ". Run `custos key recover`, and then `custos-host restore-volume`");
  std::optional<error> of_agent;
  std::string wrong = "its key is not the one that this host has bound";
  for (const auto& key : keys) {
    // A ciphertext from the disks must not make the agent open another of this host's keys.
    if (known != nullptr && key.item.context != dataset_context(*known))
      continue;
    // The key of a dataset that is not in the list may be that of its original.
    auto passphrase = ask_passphrase(agent, known != nullptr ? name : "", key, keep);
    if (!passphrase) {
      of_agent = of_agent.value_or(passphrase.failure());
    } else if (known == nullptr ||
               std::ranges::count(known->fingerprints, fingerprint_of_key(*passphrase)) != 0) {
      const auto tested = zfs::test_key(name, *passphrase);
      if (tested)
        return working_key{key, *std::move(passphrase)};
      wrong = tested.failure().message;
    }
  }
  if (of_agent) {
    of_agent->message.insert(0, name + " gets no key: ");
    return *of_agent;
  }
  return make_error(errc::forbidden, name + " does not open with the key from Custos: " + wrong +
                                         ". Run `custos-host bind --replace " +
                                         text::shell_operand(name) + "`");
}

void give_up_keys(const host::agent_address& agent, const root::folders& in,
                  const known_dataset& known, const dataset_keys& keys) {
  for (const auto& key : keys)
    if (key.item.context == dataset_context(known)) {
      host::root_token token;
      token.provider = key.provider;
      token.key = key.item;
      root::give_up_key(agent, in, volume_id_of(known.guid), token);
    }
}

result<void> keep_only(const host::agent_address& agent, const root::folders& in,
                       known_dataset& known, const dataset_keys& keys, const working_key& working) {
  const std::vector fingerprints{fingerprint_of_key(working.passphrase)};
  if (std::exchange(known.fingerprints, fingerprints) != fingerprints)
    CUSTOS_CHECK(remember(in, known));
  auto others = keys;
  std::erase_if(others, [&working](const dataset_key& key) {
    return key.item.ciphertext == working.stored.item.ciphertext;
  });
  if (others.empty())
    return {};
  CUSTOS_CHECK(store_keys(known.name, {working.stored}));
  give_up_keys(agent, in, known, others);
  return {};
}

result<void> replace_key(const host::agent_address& agent, const root::folders& in,
                         known_dataset known, dataset_keys keys) {
  CUSTOS_TRY(const auto identity, root::ask_identity(agent));
  auto made = make_dataset_key(agent, known, protocol::rekey_number_of(identity.services));
  if (!made) {
    made.failure().message.insert(0, known.name + " keeps its current key, because the provider " +
                                         known.provider + " has given no new one: ");
    return made.failure();
  }
  const auto& next = *made;
  keys.insert(keys.begin(), next.stored);
  if (auto stored = store_keys(known.name, keys); !stored) {
    give_up_keys(agent, in, known, {next.stored});
    return stored;
  }
  known.fingerprints.push_back(fingerprint_of_key(next.passphrase));
  CUSTOS_CHECK(remember(in, known, identity.host));
  if (known.recipient.empty()) {
    root::say("this is the recovery key. It is shown only now: keep it away from this machine. "
              "Keep the former key, too, until this command has succeeded");
    CUSTOS_CHECK(root::print_recovery_key(next.passphrase));
  }
  auto switched = switch_to(agent, in, known, keys, next);
  if (!switched)
    switched.failure().message += ". The former key or the new one opens " + known.name +
                                  ". Keep both, and run the command again";
  return switched;
}

} // namespace custos::datasets

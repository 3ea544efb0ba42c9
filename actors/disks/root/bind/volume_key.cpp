#include "actors/disks/root/bind/volume_key.hpp"

#include "actors/disks/datasets/wrapping_key.hpp"
#include "actors/disks/root/own_slots.hpp"
#include "actors/host/keys/key_traits.hpp"
#include "adapters/crypto/crypto.hpp"
#include "messages/protocol/host_report.hpp"
#include "messages/protocol/rekey/service_rekey.hpp"

#include <boost/json.hpp>
#include <set>

namespace custos::root {

namespace {

/// Returns the stored keys of the bound datasets. An empty key stands for one that cannot be read.
result<protocol::dataset_keys> keys_of_datasets(const folders& in) {
  CUSTOS_TRY(const auto all, datasets::load_datasets(in));
  protocol::dataset_keys out;
  for (const auto& known : all.datasets)
    if (const auto keys = datasets::stored_keys(known.name); keys && !keys->empty())
      out.insert(out.end(), keys->begin(), keys->end());
    else
      out.emplace_back();
  return out;
}

/// Returns the keys in the headers and properties that can be read.
boost::json::array keys_in_headers(const folders& in, const boot_settings& settings,
                                   const protocol::dataset_keys& on_zfs) {
  std::set<protocol::held_key> keys;
  for (const auto& one : on_zfs)
    if (auto key = host::traits_of_key(one.item.ciphertext, one.item.context))
      keys.insert(*std::move(key));
  for (const auto& [uuid, known] : settings.volumes)
    if (const auto v = open_bound(in.volumes + "/" + uuid, in.kind))
      if (auto key = host::traits_of_key(v->token.key.ciphertext, v->token.key.context)) {
        key->is_root = in.is_root();
        keys.insert(*std::move(key));
      }
  boost::json::array out;
  for (const auto& key : keys)
    if (out.size() < protocol::reported_volumes_max)
      out.emplace_back(protocol::encode(key));
  return out;
}

result<void> send_volume_report(const host::agent_address& agent, const folders& in) {
  CUSTOS_TRY(const auto settings, load_settings(in));
  boost::json::object report{{"op", "report-volumes"}, {"kind", in.is_root() ? "root" : "data"}};
  CUSTOS_TRY(const auto on_zfs, keys_of_datasets(in));
  if (!settings.volumes.empty() || !on_zfs.empty()) {
    CUSTOS_TRY(const auto identity, ask_identity(agent));
    const auto rekey = protocol::rekey_number_of(identity.services);
    report["rekey"] = rekey;
    report["held_keys"] = keys_in_headers(in, settings, on_zfs);
    report["has_old_keys"] =
        std::ranges::any_of(on_zfs, [rekey](const auto& key) { return key.rekey < rekey; }) ||
        (rekey != 0 && std::ranges::any_of(settings.volumes, [&](const auto& listed) {
           const auto v = open_bound(in.volumes + "/" + listed.first, in.kind);
           return !v || v->token.rekey < rekey;
         }));
  }
  CUSTOS_CHECK(host::ask_agent(agent, report));
  return {};
}

} // namespace

result<new_key> make_key(const host::agent_address& agent, const std::string& provider,
                         const std::string& uuid, host::volume_kind kind) {
  new_key out;
  out.token.kind = kind;
  out.token.provider = provider;
  out.token.key.context = host::volume_context(kind, uuid);
  CUSTOS_TRY(auto answer,
             host::ask_agent(
                 agent, boost::json::object{{"op", "generate"},
                                            {"provider", provider},
                                            {"bytes", root_key_bytes},
                                            {"context", crypto::base64url(out.token.key.context)},
                                            {"keep", false}}));
  CUSTOS_TRY(out.token.key.ciphertext, answer.base64url("ciphertext", kek_ciphertext_bytes_max));
  CUSTOS_TRY(out.key, host::key_of(answer));
  // A test would tell the register that this key has replaced the one that is still in the header.
  if (kind == host::volume_kind::root)
    return out;
  CUSTOS_TRY(const auto again, ask_key(agent, out.token));
  if (!crypto::equal(again.reveal_secret(), out.key.reveal_secret()))
    return make_error(errc::crypto_failure, "the new key's ciphertext opens to another key");
  return out;
}

result<void> replace_slot_key(bound_volume& v, const crypto::secret_bytes& old_key,
                              const new_key& next, std::int64_t rekey) {
  CUSTOS_TRY(const auto volume_key, v.volume.volume_key(old_key, v.token.slot));
  CUSTOS_CHECK(claim_slot(v.volume, v.token, v.token.slot, old_key));
  CUSTOS_TRY(const auto old_slot, as_tested(v.volume, v.token.slot));
  CUSTOS_CHECK(remove_unused_slots(v.volume, v.token, old_slot));
  CUSTOS_TRY(const auto added, add_own_slots(v.volume, v.token, volume_key, {&next.key}, {}));
  v.token.slot = added.front().slot.number;
  v.token.key.ciphertext = next.token.key.ciphertext;
  v.token.key.context = next.token.key.context;
  v.token.kept.reset();
  CUSTOS_CHECK(save(v));
  CUSTOS_CHECK(remove_unused_slots(v.volume, v.token, added.front()));
  warn_of_unproven_slot(v.volume, old_slot.slot.number, "the key from before the rekey");
  v.token.rekey = rekey;
  CUSTOS_CHECK(save(v));
  say(v.volume.device() + ": its key from before the rekey is replaced");
  return {};
}

void report_volume_keys(const host::agent_address& agent, const folders& in) {
  auto hurried = agent;
  hurried.wait_s = 0;
  // An agent that is stopped, or that has not been restarted after an upgrade, gets the next one.
  if (const auto sent = send_volume_report(hurried, in);
      !sent && sent.failure().code != errc::unavailable && sent.failure().field != "/op")
    say("warning: the agent does not know the state of the volumes: " + sent.failure().message);
}

} // namespace custos::root

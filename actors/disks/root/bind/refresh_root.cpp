#include "actors/disks/root/bind/refresh_root.hpp"

#include "actors/disks/root/bind/recovery_key.hpp"
#include "actors/disks/root/bind/volume_key.hpp"
#include "actors/disks/root/check/stale_initramfs.hpp"
#include "adapters/files/files.hpp"
#include "adapters/process/exit_codes.hpp"
#include "messages/protocol/gateway/key_wire.hpp"
#include "messages/protocol/rekey/service_rekey.hpp"

#include <boost/json.hpp>
#include <ctime>

namespace custos::root {

namespace {

constexpr std::size_t status_text_bytes_max = 4096;

void drop_kept_key(bound_volume& v) {
  if (std::exchange(v.token.kept, std::nullopt))
    say(v.volume.device() + ": its key is no longer kept in the TPM");
}

/// Without the lease key, as after a boot with a passphrase, the time runs out.
void renew_kept_key(bound_volume& v, const folders& in, const host::clock_reading& at,
                    std::uint32_t days) {
  if (days == 0)
    return drop_kept_key(v);
  auto text = files::read_octet_file(lease_file(in, v.volume.uuid()), kek_bytes_max);
  if (!v.token.kept || !text)
    return;
  const crypto::secret_bytes lease_key(as_bytes(*text));
  crypto::wipe(text->data(), text->size());
  host::renew(*v.token.kept, lease_key, at, days);
}

/// Returns whether the nodes' last verdict was a refusal, even if none has answered since. An agent
/// of an earlier release knows only its last attempt.
bool was_last_refused(const host::agent_address& agent) {
  auto standing = host::ask_agent(agent, boost::json::object{{"op", "standing"}});
  const auto is_refused =
      standing ? standing->boolean("refused") : result<bool>(standing.failure());
  return is_refused ? *is_refused : is_host_refused(agent);
}

/// One call reports what happened, brings the ciphertext under the present primary key, and tells
/// how long the key may be kept.
result<void> ask_node(check_request& request, bound_volume& v) {
  const auto& agent = request.agent;
  const auto& in = request.in;
  auto question = gateway::json_of(v.token.key);
  question["op"] = "rewrap-key";
  question["provider"] = v.token.provider;
  auto answer = host::ask_agent(agent, question);
  auto& outcome = request.answers[v.volume.uuid()];
  if (!answer) {
    outcome = answer.failure();
    if (host::ends_kept_keys(answer.failure()) || was_last_refused(agent))
      drop_kept_key(v);
    return answer.failure();
  }
  CUSTOS_TRY(v.token.key.ciphertext, answer->base64url("ciphertext", kek_ciphertext_bytes_max));
  v.token.key.events.clear();
  CUSTOS_TRY(const auto days, gateway::read_days_without_node(*answer));
  CUSTOS_TRY(const auto at, host::read_clock(*answer, std::time(nullptr)));
  CUSTOS_TRY(const auto not_opened, answer->optional_string("not_opened", status_text_bytes_max));
  if (not_opened) {
    outcome = make_error(errc::crypto_failure, *not_opened);
    say(v.volume.device() + ": the node could not open the key" +
        (v.token.kept ? ", so its days are not renewed" : "") + ": " + *not_opened);
  }
  // A node that may be behind cannot know that the key must not be kept.
  if (days == 0 ? !answer->has("unsure") : !not_opened)
    renew_kept_key(v, in, at, days);
  return {};
}

/// Replaces a key from before the rekey, unless that must be left to the initramfs.
result<void> follow_rekey(check_request& request, bound_volume& v, std::int64_t rekey) {
  if (v.token.rekey >= rekey)
    return {};
  // This shows the register that the rewrapped ciphertext is stored.
  CUSTOS_CHECK(ask_node(request, v));
  if (request.in.is_root()) {
    say(v.volume.device() + ": its key from before the rekey is replaced at the next boot");
    return {};
  }
  CUSTOS_TRY(const auto old_key, ask_key(request.agent, v.token));
  CUSTOS_TRY(const auto next,
             make_key(request.agent, v.token.provider, v.volume.uuid(), v.token.kind));
  return replace_slot_key(v, old_key, next, rekey);
}

result<void> refresh_volume(check_request& request, const std::string& uuid,
                            const std::string& recipient, const result<host_identity>& identity) {
  CUSTOS_TRY(auto v, open_bound(request.in.volumes + "/" + uuid, request.in.kind));
  CUSTOS_CHECK(check_kind(v.volume, request.in.kind));
  CUSTOS_CHECK(remove_replaced_slots(v));
  if (!request.in.is_root() && v.token.key.context != host::volume_context(request.in.kind, uuid))
    return make_error(
        errc::forbidden,
        v.volume.device() +
            ": its token has a key that does not belong to this volume. Bind it again");
  if (identity)
    take_identity(v.token, *identity);
  const auto former = v.token.key.ciphertext;
  const auto asked = ask_node(request, v);
  CUSTOS_CHECK(save(v));
  CUSTOS_CHECK(asked);
  if (identity)
    CUSTOS_CHECK(follow_rekey(request, v, protocol::rekey_number_of(identity->services)));
  // The agent keeps a key in the TPM only for a ciphertext that a node has opened.
  if (!request.in.is_root() && v.token.key.ciphertext != former)
    CUSTOS_CHECK(ask_key(request.agent, v.token, true));
  // The register counts the old primary key as needed until a node has seen the stored ciphertext.
  if (request.in.is_root() && v.token.key.ciphertext != former)
    CUSTOS_CHECK(ask_node(request, v));
  if (!v.token.recovery.shown)
    return {};
  if (request.in.is_root()) {
    say(v.volume.device() + ": the recovery key that was shown is replaced at the next boot");
    return {};
  }
  CUSTOS_TRY(const auto key, ask_key(request.agent, v.token));
  return replace_recovery_key(v, key, recipient);
}

} // namespace

result<int> refresh_volumes(check_request& request, const error_printer& complain) {
  const auto& in = request.in;
  CUSTOS_TRY(const auto lock, lock_settings(in));
  CUSTOS_TRY(auto settings, load_settings(in));
  if (settings.volumes.empty())
    return runtime::exit_ok;
  const auto identity = ask_identity(request.agent);
  int code = identity ? runtime::exit_ok : complain(identity.failure());
  for (const auto& [uuid, known] : settings.volumes)
    if (auto done = refresh_volume(request, uuid, known.recipient, identity); !done)
      code = complain(done.failure());
  if (!in.is_root() || !identity || has_same_trust(settings, identity->host, identity->services))
    return code;
  // The mark comes first: once the settings are saved, nothing else may show the change.
  CUSTOS_CHECK(mark_initramfs_stale(in));
  settings.host = identity->host;
  settings.trusted = identity->services;
  CUSTOS_CHECK(save_settings(in, settings));
  return code;
}

result<int> refresh(check_request request, const error_printer& complain) {
  auto code = refresh_volumes(request, complain);
  CUSTOS_TRY(const auto checked, run_boot_checks(request));
  report_volume_keys(request.agent, request.in);
  if (!code || checked.outdated_trust.empty())
    return code;
  // Another initramfs is another boot, which may need an approval: that is a person's decision.
  say(checked.outdated_trust +
      ": run `update-initramfs -u`, or `dracut --force`, before the next boot");
  return runtime::exit_not_yet;
}

} // namespace custos::root

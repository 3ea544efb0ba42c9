#include "actors/disks/root/bind/bind_plan.hpp"

#include "actors/disks/root/bind/recovery_key.hpp"
#include "actors/disks/root/own_slots.hpp"
#include "adapters/process/consent.hpp"
#include "adapters/process/exit_codes.hpp"
#include "messages/key_owner.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"
#include "messages/tpm_fingerprint.hpp"

#include <algorithm>

namespace custos::root {

namespace {

constexpr std::size_t shown_fingerprint_bytes_max = 64;

/// A run prints its recovery key after it has recorded both new slots, and before the token names
/// them. A lost token leaves the same state.
bool has_unnamed_recovery_slot(const luks::volume& volume,
                               const std::optional<host::root_token>& token) {
  const auto recorded = recorded_recovery_slot(volume);
  if (!recorded || !token)
    return recorded && still_tested(volume, *recorded);
  return std::ranges::count_if(volume.slots(), [&](const luks::key_slot& slot) {
           return slot.number != token->slot && slot.number != token->recovery.slot &&
                  own_slot(volume, slot.number);
         }) > 1;
}

result<void> test_data_key(const host::agent_address& agent, const luks::volume& volume,
                           const host::root_token& token) {
  CUSTOS_CHECK(host::read_token_to_open(volume.token(host::token_type_of(token.kind)).value_or(""),
                                        volume.uuid()));
  CUSTOS_TRY(const auto key, ask_key(agent, token));
  return volume.test(token.slot, key);
}

/// Returns why the volume needs a new key from the provider, or an empty text if it needs none.
result<std::string> reason_for_new_key(const host::agent_address& agent, const luks::volume& volume,
                                       const host::root_token& token, const bind_options& o) {
  if (!has_key_slot(volume, token))
    return std::string("the key slot of Custos is gone");
  if (token.provider != o.provider)
    return "it is bound to the provider " + token.provider;
  if (token.key.context != host::volume_context(token.kind, volume.uuid()))
    return std::string("its token has the key of another volume");
  if (token.is_untested)
    return std::string("its restored key has not been tested");
  const auto tested = token.kind == host::volume_kind::root ? test_root_key(agent, token)
                                                            : test_data_key(agent, volume, token);
  if (!tested) {
    CUSTOS_CHECK(check_key_was_judged(agent, o.device, tested.failure()));
    return "its key does not work (" + tested.failure().message + ")";
  }
  if (!o.is_moved)
    return std::string();
  CUSTOS_TRY(const bool is_foreign, is_key_of_another_host(agent, token.key.ciphertext));
  return std::string(is_foreign ? "its key belongs to another host" : "");
}

} // namespace

error needs_replace(const std::string& why) {
  return runtime::usage_error(
      "", why + ". Nothing has changed. To end that recovery key and get a new one, add --replace");
}

result<void> check_recovery_form(const bind_options& o, const std::string& sealed,
                                 const crypto::key& recipient) {
  // A host that has lost its settings, or that the disk was moved to, knows no recipient.
  if (recipient ? is_sealed_to(sealed, recipient) : sealed.empty() || o.recovery_recipient.empty())
    return {};
  return needs_replace(o.device + " has a recovery key that is " +
                       (recipient ? "not sealed to this recipient" : "sealed"));
}

result<void> check_key_was_judged(const host::agent_address& agent, const std::string& device,
                                  error failure) {
  if (runtime::exit_code_of(failure) != runtime::exit_unavailable && !is_host_refused(agent))
    return {};
  failure.message = device + " is bound, but its key cannot be tested now: " + failure.message +
                    ". Nothing has changed";
  return failure;
}

result<bool> is_key_of_another_host(const host::agent_address& agent, byte_view ciphertext) {
  CUSTOS_TRY(const auto parsed, keyprovider::parse_ciphertext(ciphertext));
  const auto owner = keyprovider::owner_of(parsed.identity);
  if (!owner || owner->kind != owner_kind::host)
    return false;
  CUSTOS_TRY(auto status, host::ask_status(agent.socket));
  CUSTOS_TRY(const auto own,
             status.optional_string("tpm_fingerprint", shown_fingerprint_bytes_max));
  return own != short_fingerprint(to_hex(owner->id));
}

result<bind_plan> plan_binding(const host::agent_address& agent, const folders& in,
                               const luks::volume& volume,
                               const std::optional<host::root_token>& former, const bind_options& o,
                               const crypto::key& recipient) {
  const bool has_stray = has_unnamed_recovery_slot(volume, former);
  bind_plan out{.makes_key = true, .makes_recovery_key = true};
  if (o.replaces) {
    if (former || has_stray)
      out.effect = "the current key and recovery key will no longer open " + o.device;
    return out;
  }
  if (former) {
    const auto recovery = recovery_state_of(volume, *former);
    out.makes_recovery_key = recovery == recovery_state::missing;
    if (!out.makes_recovery_key)
      CUSTOS_CHECK(check_recovery_form(o, former->recovery.sealed, recipient));
    if (o.from_clevis && recovery == recovery_state::unverified)
      return needs_replace("Clevis stays, because the recovery key of " + o.device +
                           " is from an earlier release and cannot be verified");
    std::string why = "its recovery key is gone";
    if (!out.makes_recovery_key) {
      CUSTOS_TRY(why, reason_for_new_key(agent, volume, *former, o));
    }
    out.makes_key = !why.empty();
    // An administrator has agreed to a move with `custos host give-keys`.
    if (out.makes_key && has_key_slot(volume, *former) &&
        !(o.is_moved && former->provider == o.provider))
      out.effect = o.device + " needs a new key from the provider " + o.provider + ", because " +
                   why + ". The former key will no longer open it";
  }
  if (has_stray && out.makes_key)
    return needs_replace(o.device +
                         " has a recovery key that no token names. If the token was lost, "
                         "`custos-host restore-" +
                         (in.is_root() ? "root" : "volume") +
                         "` keeps that key. Otherwise an interrupted run may have printed it");
  out.has_stray_recovery_key = has_stray;
  return out;
}

} // namespace custos::root

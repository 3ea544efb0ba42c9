#pragma once
// A key that a host keeps sealed in its TPM, for when no node answers
// (docs/hosts/keys-for-programs.md). Nothing here is secret but the lease key. Pure.

#include "actors/host/agent/attested_clock.hpp"
#include "adapters/json/json.hpp"
#include "messages/checks.hpp"
#include "messages/host.hpp"
#include "messages/keys.hpp"

#include <boost/json/fwd.hpp>

namespace custos::host {

struct kept_key {
  sealed_to_boot sealed;
  std::int64_t since = 0; ///< unix seconds: when a node last agreed
  std::int64_t until = 0;
  /// HMAC of both times under the lease key: who can write the disk cannot make the time longer.
  bytes lease;
  /// See clock_reading. Earlier releases neither write nor read it, so it has an HMAC of its own.
  std::optional<std::int64_t> tpm_epoch = {};
  bytes tpm_lease = {};
  bytes boot_mark = {}; ///< While mark_of_boot() returns it, the key need not be sealed again.
};

/// Derived from the key, and tells nothing of it. So the running system can renew the lease of a
/// key that only its initramfs may have.
result<crypto::secret_bytes> lease_key_of(const crypto::secret_bytes& key);
/// Records that a node has agreed to `days` more.
void renew(kept_key& kept, const crypto::secret_bytes& lease_key, const clock_reading& at,
           std::uint32_t days);
/// Checks the lease of the key that the TPM gave back, and returns the time that it went by. If the
/// host's clock shows a time before the lease, it is wrong and the TPM's clock replaces it. Fails
/// with errc::forbidden if the lease has expired or was changed, or if neither clock is usable.
result<std::int64_t> check_lease(const kept_key& kept, const crypto::secret_bytes& key,
                                 const clock_reading& at);

/// No node has said anything about the host or the key: none answered, or none could.
bool is_silence(const error& e);
/// Returns whether a node's failure to open one key will last, as after its primary key was
/// retired.
inline bool is_dead_key(const error& e) {
  return !e.retryable && !is_silence(e) && e.code != errc::kmip_failure &&
         about_check(e.check).concerns != concern::key_server;
}
/// A node has said no, and a new attempt would not change that.
bool is_refusal(const error& e);
/// The same of the agent: it is refused, or no longer a member of anything.
bool is_refusal(const host_status& s);
/// Returns whether a node with another time might not have refused.
bool depends_on_clock(const error& e);
/// Returns whether a refusal is a decision about the host or the key, so that kept keys have to go.
/// A wrong clock, an overdue CRL and the failure of a key server are not.
bool ends_kept_keys(const error& e);
bool ends_kept_keys(const host_status& s);

/// Returns the mark of a key that was sealed in the state `boot_state`, as host_status has it.
bytes mark_of_boot(const sealed_to_boot& sealed, const crypto::secret_bytes& lease_key,
                   byte_view boot_state);

/// Beyond key_events_max the oldest is dropped.
void add_event(std::vector<key_event>& events, const char* what, std::int64_t now);

boost::json::object json_of(const kept_key& kept);
/// Errors of adapters/json.
result<kept_key> read_kept_key(json::object o);

} // namespace custos::host

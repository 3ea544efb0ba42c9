#pragma once
// A key that a host keeps sealed in its TPM, for when no node answers (docs/host-keys.md). Nothing
// here is secret but the lease key. Pure.

#include "adapters/json/json.hpp"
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
};

/// Derived from the key, and tells nothing of it. So the running system can renew the lease of a
/// key that only its initramfs may have.
result<crypto::secret_bytes> lease_key_of(const crypto::secret_bytes& key);
/// A node has agreed to `days` more. `now` in unix seconds.
void renew(kept_key& kept, const crypto::secret_bytes& lease_key, std::int64_t now,
           std::uint32_t days);
/// Of the key that the TPM gave back. errc::forbidden: the time is over, the clock is before it, or
/// the lease was changed.
result<void> check_lease(const kept_key& kept, const crypto::secret_bytes& key, std::int64_t now);

/// No node has said anything about the host or the key: none answered, or none could.
bool is_silence(const error& e);
/// A node has said no, and a new attempt would not change that: what is kept has to go.
bool is_refusal(const error& e);
/// The same of the agent: it is refused, or no longer a member of anything.
bool is_refusal(const host_status& s);

/// Beyond key_events_max the oldest is dropped.
void add_event(std::vector<key_event>& events, const char* what, std::int64_t now);

boost::json::object json_of(const kept_key& kept);
/// Errors of adapters/json.
result<kept_key> read_kept_key(json::object o);

} // namespace custos::host

#pragma once
// The time by which a host judges its token, its certificate and its kept keys. A host's own clock
// can be years off, so this is the time of the node that attested it last, advanced by a clock that
// cannot be set (docs/decisions/0042).

#include "adapters/json/json.hpp"
#include "messages/clock.hpp"

#include <boost/json/fwd.hpp>
#include <mutex>
#include <optional>
#include <string_view>

namespace custos::host {

/// Returns a claim such as "iat" or "exp", without verifying the token. Fails if it has none.
result<std::int64_t> time_claim_of(std::string_view token, std::string_view name);

/// The clocks of a host at one moment, in seconds.
struct clock_reading {
  clock_reading(std::int64_t unix_seconds) : now(unix_seconds), own(unix_seconds) {}

  std::int64_t now; ///< Unix time
  std::int64_t own; ///< The same by the host's own clock.
  /// The TPM's clock when it was last read. It advances only while the TPM has power.
  std::optional<std::int64_t> tpm;
  /// The node's time minus the TPM's clock at the last attestation. Adding a later value of the
  /// TPM's clock gives the earliest time that it can be.
  std::optional<std::int64_t> tpm_epoch;
};

/// Thread-safe.
class attested_clock {
public:
  /// `uptime` counts seconds from any start, including the time for which the machine sleeps.
  attested_clock(clock_source wall, clock_source uptime)
      : wall_(std::move(wall)), uptime_(std::move(uptime)) {}

  /// Returns the node's time, or the host's own before the first attestation.
  [[nodiscard]] clock_reading read() const;
  [[nodiscard]] std::int64_t now() const { return read().now; }

  /// Adopts the claim `iat` of a token that a node has just granted. TLS has authenticated the
  /// node, so the signature is not verified. A token without that claim changes nothing.
  void set_from_token(std::string_view token);
  /// Records the TPM's clock, or nullopt if it could not be read.
  void set_tpm_clock(std::optional<std::uint64_t> milliseconds);

private:
  const clock_source wall_;
  const clock_source uptime_;
  mutable std::mutex mutex_;                 ///< guards the members below
  std::optional<std::int64_t> uptime_epoch_; ///< the node's time minus the uptime
  std::optional<std::int64_t> tpm_;
  std::optional<std::int64_t> tpm_epoch_;
};

/// Adds the member "clock", which has what another process needs to renew a kept key.
void add_clock(boost::json::object& answer, const clock_reading& reading);
/// Reads the member that add_clock() wrote. Returns `own_time` if it is missing, as in answers of
/// an earlier release, and fails if it is malformed.
result<clock_reading> read_clock(json::object& answer, std::int64_t own_time);
/// Reads the optional member "tpm_epoch", and fails if it is out of range.
result<std::optional<std::int64_t>> read_tpm_epoch(json::object& o);

} // namespace custos::host

#pragma once
// Compares the clock in a quote with the newest one of the same attestation key. Only the TPM of a
// virtual machine can go back, when it returns to a snapshot or is copied. Pure.

#include "adapters/tpm/structures.hpp"
#include "messages/host_verdict.hpp"

namespace custos::attestation {

struct clock_rules {
  bool require_safe = false;
  /// How far a quote may be behind another one of the same boot that has overtaken it.
  std::uint64_t overtaking_ms = 120'000;
  const earliest_state* earliest = nullptr;
};

/// The events at a node since it first refused an older state of a TPM.
enum class older_state : std::uint8_t {
  none,
  refused,
  refused_while_newer_runs, ///< The boot with the newer state has sent another quote since.
};

/// Returns how far a count went on, modulo 2^32.
inline std::int32_t count_growth(std::uint32_t from, std::uint32_t to) {
  return static_cast<std::int32_t>(to - from);
}

inline tpm::clock_info clock_of(const host_record& r) {
  return {r.clock, r.reset_count, r.restart_count};
}
inline tpm::clock_info clock_of(const earliest_state& s) {
  return {static_cast<std::uint64_t>(s.clock), s.reset_count, s.restart_count};
}
inline earliest_state state_at(const tpm::clock_info& c, bytes ak_name, std::uint32_t rollbacks) {
  return {rollbacks, std::move(ak_name), c.reset_count, c.restart_count,
          static_cast<std::int64_t>(c.clock & INT64_MAX)};
}

/// Returns true if `a` is an earlier state of the TPM than `b`.
bool is_earlier(const tpm::clock_info& a, const tpm::clock_info& b);

/// Fails with the check "clock" unless the quote is later than `before`. If the TPM has gone
/// back, the cause is `cloned` or `rolled_back`, depending on `seen`. Otherwise it is retryable.
result<void> check_clock_follows(const host_id& host, const tpm::clock_info& before,
                                 const tpm::clock_info& now, const clock_rules& rules,
                                 older_state seen);

} // namespace custos::attestation

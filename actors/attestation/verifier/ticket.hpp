#pragma once
// Challenges without server state: the ticket carries nonce and expiry under a MAC, so that any
// node accepts a ticket of any other. The MAC's key changes every hour: it is derived from the
// cluster's challenge key and the number of the hour (the epoch), so all nodes have it without a
// word between them. Layout before base64url, version 2: version(1) || epoch(8, big-endian) ||
// expires(8, big-endian, unix seconds) || nonce(32) || HMAC-SHA-256(32). The nonce ends with the
// time at which it was made (8, big-endian, unix seconds).

#include "adapters/crypto/crypto.hpp"
#include "messages/attestation.hpp"
#include "messages/clock.hpp"
#include "messages/config.hpp"
#include "messages/protocol/attestation/digest_hash.hpp"

#include <array>
#include <deque>
#include <mutex>
#include <unordered_map>

namespace custos::attestation {

inline constexpr std::size_t nonce_bytes = 32;
using nonce_value = std::array<std::uint8_t, nonce_bytes>;

/// How long one epoch's key makes tickets. Tickets of the present and the previous epoch are taken
/// (of the next, too, within clock skew: clocks of nodes differ), so no ticket lives longer.
inline constexpr std::int64_t ticket_epoch_s = 3600;

/// A fresh challenge that expires `life_s` (at most ticket_epoch_s) after `now`, which is positive.
challenge make_ticket(byte_view challenge_key, std::int64_t now, std::uint32_t life_s);

/// The same with the banks that a host is to quote, where its TPM has them: all that may decide.
challenge make_ticket(byte_view challenge_key, std::int64_t now, const config_snapshot& config);

struct ticket {
  nonce_value nonce{};
  std::int64_t expires = 0;              ///< by the clock of any node: later than its maker said
  std::optional<std::int64_t> made = {}; ///< The tickets of earlier releases have no such time.
};
/// Authentic, of an epoch that is taken and unexpired, or error.check "ticket-invalid" /
/// "ticket-expired".
result<ticket> check_ticket(byte_view challenge_key, std::string_view text, std::int64_t now);

/// Which tickets were used on this node: one memory for all its verifiers. Thread-safe.
class used_tickets {
public:
  /// A ticket is remembered until it expires: at challenges of 60 s this lasts for 17,400 tickets a
  /// second, in at most some 120 MB.
  static constexpr std::size_t tickets_max_default = std::size_t{1} << 20U;

  explicit used_tickets(std::size_t tickets_max = tickets_max_default) : max_(tickets_max) {}
  /// error.check "ticket-replayed"; errc::overloaded when the memory is full of unexpired tickets:
  /// forgetting one would allow a replay.
  result<void> use(const ticket& t, std::int64_t now);
  [[nodiscard]] std::size_t size() const;

private:
  std::size_t max_;
  mutable std::mutex mutex_; ///< guards what follows
  std::unordered_map<nonce_value, std::int64_t, digest_hash> seen_;
  std::deque<nonce_value> order_;
};

/// Which of `n` verifiers a ticket belongs to.
std::size_t verifier_of(std::string_view ticket_text, std::size_t n);

} // namespace custos::attestation

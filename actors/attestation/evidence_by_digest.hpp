#pragma once
// Evidence that names its boot log instead of carrying it, which saves nine tenths of its octets.
// It gets a token only where the log is known; elsewhere the host is asked for the log.

#include "adapters/crypto/crypto.hpp"
#include "messages/attestation.hpp"

namespace custos {

/// POST /attestation/v1/tokens/by-digest, decoded.
struct evidence_by_digest {
  evidence rest; ///< without `event_log` and `ima_log`
  crypto::sha256_digest event_log_sha256{};
};

/// Whether the evidence asks for no more than a token: it announces no boot, and is no part of a
/// longer IMA log.
inline bool stands_alone(const evidence& e) {
  return e.ima_first == 0 && !e.ima_more && !e.next_boot;
}

} // namespace custos

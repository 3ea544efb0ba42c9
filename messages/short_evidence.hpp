#pragma once
// The short forms of evidence, which leave out what the node has seen of the host. They get a token
// only where that is remembered; elsewhere the host is asked for the next longer form.

#include "messages/attestation.hpp"

#include <array>
#include <cstdint>

namespace custos {

/// POST /attestation/v1/tokens/by-digest, decoded. It names its boot log instead of carrying it,
/// which saves nine tenths of the octets.
struct evidence_by_digest {
  evidence rest; ///< without `event_log`, and with `ima_log` only for a verdict on software
  std::array<std::uint8_t, 32> event_log_sha256{};
};

/// POST /attestation/v1/tokens/renewals, decoded: a new quote for the evidence by digest that the
/// host was granted a token for last.
struct renewal {
  evidence rest; ///< only `host`, `ticket`, `quote`, `signature` and `reporting`
  std::array<std::uint8_t, 32> ak_certificate_sha256{};
};

/// Whether the evidence asks for no more than a token: it announces no boot, and is no part of a
/// longer IMA log that an image judges.
inline bool stands_alone(const evidence& e) {
  return (e.ima_first == 0 || e.software_receipt) && !e.ima_more && !e.next_boot;
}

} // namespace custos

#pragma once
// Decides what becomes of an announced boot: it is accepted, it waits for a person, or neither.
// Pure.

#include "actors/attestation/verifier/verifier_core.hpp"
#include "messages/next_boot.hpp"

namespace custos::attestation {

struct announcement_outcome {
  next_boot_answer answer;
  std::optional<host_boots> to_store = {}; ///< The answer holds only after this has been stored.
};

/// Judges `e.next_boot` of a host that has just passed. Fails if its log cannot be read, or if its
/// running boot has been withdrawn meanwhile.
result<announcement_outcome> take_announcement(const appraisal& found, const evidence& e,
                                               const config_snapshot& config, std::int64_t now);

} // namespace custos::attestation

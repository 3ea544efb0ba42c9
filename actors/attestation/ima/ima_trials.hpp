#pragma once
// Judges one piece of an IMA log under the policies of all images that match the boot. A host sends
// each entry once, so it must remain known which of them have accepted everything so far. Pure.

#include "actors/attestation/ima/ima_check.hpp"

namespace custos::attestation {

class ima_trials {
public:
  explicit ima_trials(const std::optional<ima_state>& before) : before_(before) {}

  /// Calls check_ima() once for each policy.
  result<ima_outcome> check(const ima_index& index, const ima_input& input);
  /// Returns whether this policy came after the entries that the host has left out.
  [[nodiscard]] bool is_new(const crypto::sha256_digest& policy) const;
  /// Returns the error to report if no policy accepts. It asks for the whole log if a new one
  /// might.
  [[nodiscard]] error best_refusal(error first) const;
  /// Records the outcomes of the other policies in the state of the one that accepted.
  void record_in(ima_state& state) const;

private:
  const std::optional<ima_state>& before_;
  std::map<crypto::sha256_digest, result<ima_outcome>> outcomes_;
};

} // namespace custos::attestation

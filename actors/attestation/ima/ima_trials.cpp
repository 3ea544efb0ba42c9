#include "actors/attestation/ima/ima_trials.hpp"

namespace custos::attestation {

result<ima_outcome> ima_trials::check(const ima_index& index, const ima_input& input) {
  const auto policy = ima_policy_id(index, input.allow_sha1);
  if (!outcomes_.contains(policy))
    outcomes_.emplace(policy, check_ima(index, input, before_));
  return outcomes_.at(policy);
}

bool ima_trials::is_new(const crypto::sha256_digest& policy) const {
  // A full state cannot name more policies, so sending the log again would never end.
  return before_ && before_->policy != policy && outcomes_.contains(policy) &&
         !before_->other_policies.contains(policy) &&
         before_->other_policies.size() < other_ima_policies_max;
}

error ima_trials::best_refusal(error first) const {
  for (const auto& [policy, outcome] : outcomes_) {
    if (!outcome && is_new(policy))
      return outcome.failure();
    if (!outcome && first.retryable)
      first = outcome.failure();
  }
  return first;
}

void ima_trials::record_in(ima_state& state) const {
  for (const auto& [policy, outcome] : outcomes_)
    if (policy != state.policy && !is_new(policy) &&
        state.other_policies.size() < other_ima_policies_max)
      state.other_policies[policy] = outcome.ok();
}

} // namespace custos::attestation

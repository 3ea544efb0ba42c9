#include "actors/keyprovider/gate/running_system.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/refusal.hpp"
#include "messages/checks.hpp"

#include <algorithm>

namespace custos::keyprovider {

namespace {

/// A challenge from further in the future would stay recent for too long.
constexpr std::int64_t challenge_ahead_s_max = 5;

bool requires_ima(const access_rule& rule) {
  const auto values = rule.claims.find("ima");
  return values != rule.claims.end() && std::ranges::count(values->second, "false") == 0;
}

error stale_evidence(std::string message) {
  auto out = refusal(errc::token_invalid, checks::gate_recent, std::move(message));
  out.retryable = true;
  return out;
}

/// The age counts from the challenge, because a host could keep a clean quote for later.
result<void> check_recent(const attestation::token_claims& token, std::int64_t now) {
  const auto age = now - token.challenged.value_or(token.issued);
  if (age < evidence_age_s_max && age >= -challenge_ahead_s_max)
    return {};
  return stale_evidence(age < 0
                            ? "the challenge of the host's token is dated " + std::to_string(-age) +
                                  " s ahead of this node; compare the clocks of the nodes"
                            : "the provider needs evidence of the last minute, and the host's is " +
                                  std::to_string(age) + " s old; attest again");
}

} // namespace

result<void> check_running_system(const access_rule& rule, const config_snapshot& config,
                                  const attestation::token_claims& token, std::int64_t now) {
  const bool requires_software = rule.claims.contains("software");
  if ((!requires_software && !requires_ima(rule)) ||
      unmet_by(rule, config, token, claims_checked::of_boot))
    return {};
  CUSTOS_CHECK(check_recent(token, now));
  // A ban or the end of an allowance counts from the next call on.
  if (requires_software && token.basis && token.basis->revision < config.revision)
    return stale_evidence(
        "the configuration has changed since the host's software was judged; attest again");
  if (!requires_software || token.software == software_states::packaged)
    return {};
  return refusal(errc::forbidden, checks::gate_software,
                 "the provider is only for hosts that have loaded nothing but trusted software");
}

} // namespace custos::keyprovider

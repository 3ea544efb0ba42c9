#pragma once
// The gate's checks of claims that can stop being true while a host runs. Pure.

#include "actors/attestation/token/token.hpp"
#include "messages/config.hpp"

namespace custos::keyprovider {

/// A provider that requires such a claim refuses evidence of this age.
inline constexpr std::int64_t evidence_age_s_max = 60;

/// Fails if the rule requires a claim about the running system, and the token is too old to prove
/// it or has foreign software. A host that the rule excludes for another reason passes, so that it
/// learns nothing here.
result<void> check_running_system(const access_rule& rule, const config_snapshot& config,
                                  const attestation::token_claims& token, std::int64_t now);

} // namespace custos::keyprovider

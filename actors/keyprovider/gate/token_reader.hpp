#pragma once
// Step 1 of the gate with the Attestation Service's own tokens.

#include "actors/keyprovider/gate/gate.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace custos::keyprovider {

/// The keys that tokens may be signed with at this time, those before included while their tokens
/// live. Several threads may call it at once.
using token_keys = std::function<std::vector<jose::trusted_key>(std::int64_t now)>;

/// Accepts tokens of this issuer for key operations (attestation::key_audience), and no others.
inline token_check tokens_of(std::string issuer, token_keys keys) {
  return [issuer = std::move(issuer), keys = std::move(keys)](std::string_view token,
                                                              std::int64_t now) {
    return attestation::read_token(token, {keys(now), issuer, attestation::key_audience}, now);
  };
}

} // namespace custos::keyprovider

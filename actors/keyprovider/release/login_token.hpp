#pragma once
// Short-lived bearer tokens with which attested hosts log in to other services
// (docs/decisions/0051).

#include "actors/keyprovider/gate/gate.hpp"

namespace custos::keyprovider {

inline constexpr std::int64_t login_token_life_s = 300;

/// Signs a token with the given `id` for a host that has passed the gate. It expires no later than
/// the host's attestation. Fails with the check "login-audience" unless one of the host's groups
/// allows the audience.
result<login_token_issued> make_login_token(const token_facts& host, const std::string& audience,
                                            std::string_view id, const config_snapshot& config,
                                            const jose::signer& by, std::int64_t now);

} // namespace custos::keyprovider

#pragma once
// The operations of Vault's transit API that Custos serves (docs/hosts/integrations.md).

#include "actors/integrations/keyring.hpp"
#include "adapters/http/http.hpp"

namespace custos::integrations {

inline constexpr std::size_t transit_value_bytes_max = 256U << 10U;
inline constexpr std::size_t transit_body_bytes_max = 2 * transit_value_bytes_max;

/// Serves one request of an authenticated program, and returns the body of the response. Fails
/// with errc::not_found for a path that is not served.
result<crypto::wiped_text> serve_transit(keyring& keys, const http::request& request);

} // namespace custos::integrations

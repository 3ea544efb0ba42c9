#pragma once
// Exchanges the dated client certificates of earlier releases for undated ones
// (docs/decisions/0052).

#include "adapters/crypto/undated.hpp"
#include "adapters/http/http.hpp"

namespace custos::protocol {

inline constexpr const char* successor_path = "/cluster/v1/certificates/undated";

/// Returns whether a cluster of an earlier release has issued this certificate with an expiry date.
bool needs_successor(const crypto::certificate& one);
/// Returns the call that asks a node for the undated successor of a certificate. Its URL is a path.
http::call successor_call(const crypto::certificate& dated);
/// Returns the certificate in a node's answer to that call. Fails unless it is undated, has the key
/// and subject of `dated`, and comes from the same CA, which must be in `trusted_pem`.
result<crypto::certificate> read_successor(std::string_view answer,
                                           const crypto::certificate& dated,
                                           const std::string& trusted_pem);

} // namespace custos::protocol

#pragma once
// Client certificates of administrators and coordinators: how they are withdrawn, and how the dated
// ones of earlier releases are exchanged for undated ones (docs/decisions/0052).

#include "adapters/crypto/undated.hpp"
#include "adapters/http/http.hpp"
#include "messages/config.hpp"

namespace custos::protocol {

/// In this header, a coordinator sends hosts the ids of withdrawn keys, with commas between them.
inline constexpr std::string_view withdrawn_keys_header = "Custos-Withdrawn-Keys";
inline constexpr const char* successor_path = "/cluster/v1/certificates/undated";

/// Returns the SHA-256 of the certificate's public key, in hex.
std::string key_id_of(const crypto::certificate& one);
std::string key_id_of(const crypto::key& one);

/// Returns the organization in the subject of a certificate of this generation.
std::string organization_of(std::int64_t generation);
/// Returns the generation in the certificate's subject, or 0 if it has none.
std::int64_t generation_of(const crypto::certificate& one);
/// Returns the generation that new certificates of this name get.
std::int64_t current_generation(const config_snapshot& config, const std::string& name);

/// Fails with errc::forbidden if the certificate's key or its generation has been withdrawn.
result<void> check_not_withdrawn(const crypto::certificate& one, const config_snapshot& config);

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

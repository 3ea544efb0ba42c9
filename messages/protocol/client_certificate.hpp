#pragma once
// How the client certificates of administrators and coordinators are withdrawn
// (docs/decisions/0052).

#include "adapters/crypto/undated.hpp"
#include "adapters/http/http.hpp"
#include "messages/config.hpp"

namespace custos::protocol {

/// In this header, a coordinator sends hosts the ids of withdrawn keys, with commas between them.
inline constexpr std::string_view withdrawn_keys_header = "Custos-Withdrawn-Keys";

/// Returns the SHA-256 of the certificate's public key, in hex.
std::string key_id_of(const crypto::certificate& one);
std::string key_id_of(const crypto::key& one);

/// Returns the organization in the subject of a certificate of this generation.
/// `offline_at` is the time at which a command without a running node issues it, or 0.
std::string organization_of(std::int64_t generation, std::int64_t offline_at = 0);
/// Returns that time, or 0 if the certificate has none.
std::int64_t offline_time_of(const crypto::certificate& one);
/// Returns the generation in the certificate's subject, or 0 if it has none.
std::int64_t generation_of(const crypto::certificate& one);
/// Returns the generation that new certificates of this name get.
std::int64_t current_generation(const config_snapshot& config, const std::string& name);

/// Fails with errc::forbidden if the certificate's key or its generation has been withdrawn.
result<void> check_not_withdrawn(const crypto::certificate& one, const config_snapshot& config);

} // namespace custos::protocol

#pragma once
// Keeps a rotation of the signing key going. Otherwise the cluster's first key would sign again
// when the rotated one ends, perhaps with an algorithm that a verifier does not accept.

#include "messages/config.hpp"
#include "messages/config_commands.hpp"

namespace custos::attestation {

struct token_key_renewal {
  std::optional<token_key_request> successor;
  std::vector<std::string> ended; ///< The names of the keys to delete.
};

/// Returns what is due at this time. Only keys with the default lifetime are renewed and deleted,
/// because any other lifetime was an administrator's choice.
token_key_renewal plan_token_key_renewal(const config_snapshot& config, std::int64_t now);

} // namespace custos::attestation

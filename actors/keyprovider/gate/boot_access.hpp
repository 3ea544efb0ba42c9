#pragma once
// Finds the providers that admit a host with one boot, by the gate's own access rules. An approval
// compares two such lists to show what the host gains. Pure.

#include "actors/attestation/token/token_basis.hpp"
#include "messages/protocol/approval_question.hpp"

#include <span>

namespace custos::keyprovider {

/// Returns the providers whose rules admit the host with the claims of `accepted`, sorted by name.
/// The verdict's image need not exist. If it is unknown why the TPM is trusted, `tpms` has each
/// possibility, and a provider counts if it admits one of them.
protocol::boot_access access_with(const config_snapshot& config, const std::string& host,
                                  const host_verdict& accepted,
                                  std::span<const attestation::tpm_basis> tpms);

/// Returns the verdict that a boot would get if it passed with this image. An image that does not
/// exist yet is taken to inherit the checks of its other versions.
host_verdict expected_verdict(const config_snapshot& config, const std::string& object,
                              const std::string& name, const std::string& version);

} // namespace custos::keyprovider

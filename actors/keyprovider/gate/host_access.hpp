#pragma once
// Whether a host gets keys of a provider, for an administrator who asks why it does not. Judged by
// the functions that the gate judges a token with. Pure.

#include "actors/attestation/token/token.hpp"
#include "actors/attestation/tpms/tpm_finding.hpp"
#include "actors/attestation/tpms/trust_index.hpp"
#include "messages/config.hpp"
#include "messages/host_verdict.hpp"
#include "messages/stated_cause.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace custos::keyprovider {

/// Why a host gets no keys.
struct access_refusal {
  std::string check;   ///< of the gate or, without a token, of the appraisal
  std::string message; ///< why, as the end of "the host gets no keys: ..."
  std::string field;   ///< of the provider's document: "/access/images"; empty: it is not the rule
  std::string value;   ///< what the host has there; empty: nothing
  std::optional<stated_cause> cause = {};
  bool attestation_failed = false; ///< The host has no token because its last verdict refuses it.
};

/// Returns the claims that the gate looks at, of the token that the host got with its last verdict.
/// `tpm` may be null; denials by certificate then match only a listed key.
attestation::token_claims last_token(const host_record& host, const config_snapshot& config,
                                     const attestation::tpm_finding* tpm);

/// Returns only those claims of that token which access rules use. It is much faster.
attestation::token_claims verdict_claims(const host_record& host);

/// Makes all checks of that token except those of a provider's own rule.
result<void> check_token_of(const host_record& host, const attestation::token_claims& token,
                            const config_snapshot& config, const attestation::trust_index& trust,
                            std::int64_t now);

/// What the gate says to the token that the host got last; nothing: it gets keys. Its rate is not
/// counted. A host that was not seen has a record with its id alone. errc::not_found, field
/// "provider": there is none of that name.
result<std::optional<access_refusal>>
judge_host_access(const host_record& record, const std::string& provider,
                  const config_snapshot& config, const attestation::trust_index& trust,
                  std::int64_t now, const attestation::tpm_finding* tpm = nullptr);

/// Returns the record with the host's acceptance as its last verdict, if only another TPM has been
/// refused under its name since. That machine does not end the host's token.
std::optional<host_record> before_other_tpm(const host_record& host);

} // namespace custos::keyprovider

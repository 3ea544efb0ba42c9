#pragma once
// The part of the gate's step 3 that compares the basis of a token with the current configuration:
// denials by certificate, CAs, CRLs, their settings, and the content of the image. Only tokens that
// a change affects are refused. Pure; not thread-safe.

#include "actors/attestation/boot/image_digests.hpp"
#include "actors/attestation/token/token.hpp"
#include "actors/attestation/tpms/path_recheck.hpp"
#include "actors/attestation/tpms/trust_index.hpp"
#include "messages/config.hpp"
#include "messages/error.hpp"

#include <cstdint>
#include <optional>

namespace custos::keyprovider {

/// For this long, a node accepts a token from a newer configuration than its own without comparing
/// it. The limit matters after a restore from backup, which takes the revision back.
inline constexpr std::int64_t newer_token_trusted_s = 60;

/// Returns the denial that matches the certificate which the host sent, or the one that was
/// imported with its listed key. Returns null if there is none.
const denial* denial_by_certificate(const attestation::token_claims& token,
                                    const attestation::trust_index& trust);
/// Fails with errc::forbidden if there is such a denial.
result<void> check_certificate_denials(const attestation::token_claims& token,
                                       const attestation::trust_index& trust);

class revocation_check {
public:
  /// Checks a token that has passed check_standing(). `trust` is the index of `config`. The caller
  /// keeps `passed_in` with the token, starting at 0: the token is then compared only once for each
  /// change of trust or images.
  ///
  /// Fails with errc::forbidden if the TPM is denied. Fails with errc::token_invalid if a new
  /// appraisal has to decide; agents then try the other nodes, attest again and keep their sealed
  /// keys. A token without a basis is checked as far as its other claims allow.
  result<void> check(const attestation::token_claims& token, const config_ptr& config,
                     const attestation::trust_ptr& trust, std::int64_t now,
                     std::uint64_t& passed_in);

private:
  void follow(const config_ptr& config, const attestation::trust_ptr& trust);
  result<void> check_tpm(const attestation::token_claims& token, std::int64_t now);
  result<void> check_appraisal(const attestation::token_claims& token);

  config_ptr config_;
  attestation::trust_ptr trust_;
  std::uint64_t generation_ = 0;
  bool has_rule_about_tpms_ = false;
  std::optional<attestation::path_recheck> paths_; ///< built at the first use after a change of CAs
  attestation::image_digests images_;
};

} // namespace custos::keyprovider

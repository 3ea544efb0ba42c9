#pragma once
// Compares the certification path that a token records with the current TPM CAs and CRLs. The
// certificates themselves are not available, so a path that passes is still trusted, while a path
// that does not pass needs a new appraisal to decide. Pure.

#include "actors/attestation/token/token_basis.hpp"
#include "actors/attestation/tpms/trust_index.hpp"
#include "adapters/crypto/crl_summary.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

namespace custos::attestation {

class path_recheck {
public:
  /// Prepares the CAs and CRLs of `trust`, and keeps no reference to it.
  explicit path_recheck(const trust_index& trust);

  /// Returns the reason why the path may have lost its trust, or nullopt if it has not. `issued`
  /// is the time of the token, in unix seconds like `now`.
  [[nodiscard]] std::optional<std::string_view> doubt(const tpm_basis& tpm,
                                                      const attestation_settings& settings,
                                                      std::int64_t issued, std::int64_t now) const;

private:
  struct known_crl {
    crypto::crl_summary summary; ///< its serials are in the form of basis_serial(), and sorted
    std::vector<bytes> signers;  ///< the anchors that issued it
  };
  /// How a CRL relates to one certificate of a path.
  enum class relation : std::uint8_t { unrelated, indirect, same_issuer_name, verified };
  static relation relate(const known_crl& crl, const tpm_basis& tpm, std::size_t link);

  [[nodiscard]] bool is_listed(const tpm_basis& tpm, std::size_t link) const;
  [[nodiscard]] bool is_covered(const tpm_basis& tpm, std::size_t link, bool allow_sha1,
                                std::int64_t issued, std::int64_t now) const;

  std::map<bytes, ek_profile> anchors_; ///< by basis_digest()
  std::vector<known_crl> crls_;
};

} // namespace custos::attestation

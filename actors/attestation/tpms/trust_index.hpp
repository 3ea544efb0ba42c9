#pragma once
// What the configuration says about TPMs, ready to be asked: CAs as prepared anchors, listed keys
// and denials by digest. Immutable and shared: made once for all verifiers, and again only when one
// of those parts changed; a change of hosts or images leaves it as it is.

#include "actors/attestation/verifier/index_source.hpp"
#include "adapters/crypto/x509_path.hpp"
#include "messages/config.hpp"

#include <memory>
#include <optional>
#include <span>
#include <string_view>

namespace custos::attestation {

class listed_keys;

/// What is known of a TPM, to find a denial that applies. Empty: not known, fits no denial.
struct tpm_description {
  std::string_view manufacturer = {}, model = {}, firmware = {}, serial = {};
  byte_view ek_spki_sha256 = {}, ak_name = {};
};

/// Stands for all of a configuration that decides whether one TPM is trusted. It does not change
/// when other endorsement keys are listed or removed.
struct trust_conditions {
  std::uint64_t generation = 0; ///< It changes with CAs, CRLs, denials and settings.
  /// This is set if the key is listed: the digest of its imported certificate, or zeros.
  std::optional<crypto::sha256_digest> listing;
  friend bool operator==(const trust_conditions&, const trust_conditions&) = default;
};

/// Thread rule: may be asked by many threads at once.
class trust_index {
public:
  /// Parts that are the same objects as in `before` are shared with it, not made again. CAs and
  /// CRLs were validated when they were written; one that does not parse any more counts for
  /// nothing.
  explicit trust_index(const config_snapshot& from, const trust_index* before = nullptr);

  /// Would an index made of this snapshot say the same?
  [[nodiscard]] bool is_of(const config_snapshot& snapshot) const;

  /// Those that decide about endorsement keys; the others may be older.
  [[nodiscard]] const attestation_settings& settings() const { return settings_; }

  [[nodiscard]] const crypto::anchor_set& anchors() const;
  [[nodiscard]] std::span<const crypto::certificate_revocation_list> crls() const;
  /// The first date from `now` on at which a CA or CRL begins or ends; INT64_MAX if there is none.
  [[nodiscard]] crypto::unix_seconds next_date(crypto::unix_seconds now) const;
  /// How EK certificates below this anchor are judged: strictly as soon as one of the CAs that have
  /// it demands that.
  [[nodiscard]] ek_profile profile_below(const crypto::certificate& anchor) const;
  /// Where there is no path to tell: relaxed only if every CA is.
  [[nodiscard]] ek_profile profile_of_all() const;

  /// The listed key of this digest; null if there is none. Of several objects for one key, one that
  /// holds its certificate.
  [[nodiscard]] const endorsement_key* listed(const crypto::sha256_digest& ek_spki_sha256) const;

  [[nodiscard]] trust_conditions conditions_for(const crypto::sha256_digest& ek_spki_sha256) const;

  /// The first denial that applies; null if none does.
  [[nodiscard]] const denial* denies(const tpm_description& tpm) const;
  /// Is there a denial that only the EK certificate can tell to apply?
  [[nodiscard]] bool denies_by_certificate() const;

private:
  struct authorities;
  struct denied;

  attestation_settings settings_;
  std::uint64_t generation_ = 0;
  std::shared_ptr<const authorities> authorities_;
  std::shared_ptr<const listed_keys> listed_;
  std::shared_ptr<const denied> denied_;
};

using trust_ptr = std::shared_ptr<const trust_index>;

using trust_source = index_source<trust_index>;
using trust_reader = index_reader<trust_index>;

} // namespace custos::attestation

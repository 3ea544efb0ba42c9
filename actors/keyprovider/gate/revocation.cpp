#include "actors/keyprovider/gate/revocation.hpp"

#include "actors/attestation/tpms/ek_trust.hpp"
#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/refusal.hpp"
#include "adapters/tpm/ek_certificate.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"

#include <algorithm>
#include <string>
#include <string_view>

namespace custos::keyprovider {

namespace {

error needs_new_appraisal(std::string_view check, std::string_view reason) {
  auto e = refusal(errc::token_invalid, check, std::string(reason) + "; attest again");
  e.retryable = true;
  return e;
}

} // namespace

const denial* denial_by_certificate(const attestation::token_claims& token,
                                    const attestation::trust_index& trust) {
  if (!trust.denies_by_certificate())
    return nullptr;
  if (token.basis && !token.basis->tpm.path.empty()) {
    const auto& sent = token.basis->tpm;
    if (const auto* const found =
            trust.denies({sent.manufacturer, sent.model, sent.firmware, sent.path.front().serial,
                          token.ek_spki_sha256, token.ak_name}))
      return found;
  }
  const auto* const listed = trust.listed(token.ek_spki_sha256);
  if (listed == nullptr || !listed->certificate)
    return nullptr;
  const auto certificate = crypto::certificate_from_nv(*listed->certificate);
  if (!certificate)
    return nullptr;
  const auto imported = tpm::read_ek_facts(*certificate);
  return trust.denies({imported.manufacturer, imported.model, imported.version, imported.serial,
                       token.ek_spki_sha256, token.ak_name});
}

result<void> check_certificate_denials(const attestation::token_claims& token,
                                       const attestation::trust_index& trust) {
  if (const auto* const d = denial_by_certificate(token, trust))
    return caused_by(cause::denied,
                     refusal(errc::forbidden, "gate-host",
                             "the host's TPM is denied by \"" + d->name + "\"" +
                                 (d->reason.empty() ? std::string() : ": " + d->reason)));
  return {};
}

void revocation_check::follow(const config_ptr& config, const attestation::trust_ptr& trust) {
  if (!config_ || !config_->tpm_cas.same_as(config->tpm_cas))
    paths_.reset();
  if (!config_ || trust != trust_ || !config_->base_images.same_as(config->base_images) ||
      config_->settings.audit_only != config->settings.audit_only)
    ++generation_;
  if (const bool has = has_rule_about_tpms(*config);
      std::exchange(has_rule_about_tpms_, has) != has)
    ++generation_;
  config_ = config;
  trust_ = trust;
}

result<void> revocation_check::check_tpm(const attestation::token_claims& token, std::int64_t now) {
  CUSTOS_CHECK(check_certificate_denials(token, *trust_));
  const auto& settings = config_->settings;
  if (!token.basis)
    return {};
  // A listed key needs no path, unless a rule admits it because of that path.
  if (attestation::trusts_by_list_alone(settings, trust_->listed(token.ek_spki_sha256)) &&
      (!has_rule_about_tpms_ || token.basis->tpm.anchor.empty()))
    return {};
  if (!paths_)
    paths_.emplace(*trust_);
  if (const auto reason = paths_->doubt(token.basis->tpm, settings, token.issued, now))
    return needs_new_appraisal("gate-host", *reason);
  return {};
}

result<void> revocation_check::check_appraisal(const attestation::token_claims& token) {
  const auto& reported_only = config_->settings.audit_only;
  for (const auto& finding : token.findings) {
    // The Secure Boot check reports forged variables as "event-data".
    const auto check = finding.check == checks::event_data ? "secure-boot" : finding.check;
    if ((check == checks::clock || check == checks::secure_boot || check == checks::ima_log) &&
        std::ranges::find(reported_only, check) == reported_only.end())
      return needs_new_appraisal("gate-image", "the host failed the check " + finding.check +
                                                   ", which is now enforced");
  }
  const auto image = config_->base_images.find(token.image);
  if (token.basis && (image == config_->base_images.end() ||
                      !images_.accepts_all_of(image.shared(), token.basis->image)))
    return needs_new_appraisal("gate-image",
                               "the base image was changed since the host was attested");
  return {};
}

result<void> revocation_check::check(const attestation::token_claims& token,
                                     const config_ptr& config, const attestation::trust_ptr& trust,
                                     std::int64_t now, std::uint64_t& passed_in) {
  if (config != config_)
    follow(config, trust);
  if (passed_in == generation_)
    return {};
  const auto& basis = token.basis;
  if (basis && basis->revision > config->revision && now - token.issued < newer_token_trusted_s)
    return {};
  // The verifier is exact and this check is cautious. If it overruled the verifier for the same
  // configuration, the host would attest without end.
  const bool is_same_configuration = basis && basis->revision == config->revision &&
                                     !config->fingerprint.empty() &&
                                     token.config_fingerprint == config->fingerprint;
  if (!is_same_configuration) {
    CUSTOS_CHECK(check_tpm(token, now));
    CUSTOS_CHECK(check_appraisal(token));
  }
  passed_in = generation_;
  return {};
}

} // namespace custos::keyprovider

#include "actors/attestation/tpms/path_recheck.hpp"

#include <algorithm>

namespace custos::attestation {

path_recheck::path_recheck(const trust_index& trust) {
  const auto& anchors = trust.anchors().certificates();
  for (const auto& anchor : anchors)
    anchors_.emplace(basis_digest(anchor.der()), trust.profile_below(anchor));
  for (const auto& list : trust.crls()) {
    known_crl crl{crypto::summarize(list), {}};
    for (auto& serial : crl.summary.serials)
      serial = basis_serial(serial);
    std::ranges::sort(crl.summary.serials);
    for (const auto& anchor : anchors)
      if (crypto::match_issuer(list, anchor) == crypto::crl_issuer_match::issued)
        crl.signers.push_back(basis_digest(anchor.der()));
    crls_.push_back(std::move(crl));
  }
}

path_recheck::relation path_recheck::relate(const known_crl& crl, const tpm_basis& tpm,
                                            std::size_t link) {
  if (crl.summary.issuer == tpm.path[link].issuer) {
    // Only the last certificate has an issuer whose key is in the configuration.
    if (link + 1 < tpm.path.size())
      return relation::same_issuer_name;
    if (std::ranges::find(crl.signers, tpm.anchor) != crl.signers.end())
      return relation::verified;
  }
  return crl.summary.indirect ? relation::indirect : relation::unrelated;
}

bool path_recheck::is_listed(const tpm_basis& tpm, std::size_t link) const {
  return std::ranges::any_of(crls_, [&](const known_crl& crl) {
    return relate(crl, tpm, link) != relation::unrelated &&
           std::ranges::binary_search(crl.summary.serials, tpm.path[link].serial);
  });
}

bool path_recheck::is_covered(const tpm_basis& tpm, std::size_t link, bool allow_sha1,
                              std::int64_t issued, std::int64_t now) const {
  return std::ranges::any_of(crls_, [&](const known_crl& crl) {
    const auto& summary = crl.summary;
    if (!(allow_sha1 ? summary.strong_if_sha1_allowed : summary.strong) ||
        now < summary.last_update)
      return false;
    const auto how = relate(crl, tpm, link);
    if (!tpm.crls_checked)
      return how == relation::verified && summary.complete && now < summary.next_update;
    // The verifier has checked scope and signature, so a successor of that CRL is enough. Its
    // expiry ends no token, just as that of a certificate does not.
    return how != relation::unrelated && (how != relation::indirect || tpm.needs_indirect_crl) &&
           issued < summary.next_update;
  });
}

std::optional<std::string_view> path_recheck::doubt(const tpm_basis& tpm,
                                                    const attestation_settings& settings,
                                                    std::int64_t issued, std::int64_t now) const {
  if (tpm.anchor.empty())
    return "the endorsement key was trusted only as a listed key, which is no longer enough";
  const auto anchor = anchors_.find(tpm.anchor);
  if (anchor == anchors_.end())
    return "the CA of the TPM's certificate is no longer trusted";
  if (tpm.needs_relaxed_profile && anchor->second != ek_profile::relaxed)
    return "the TPM's certificate does not fit the profile that its CA now requires";
  if (tpm.needs_dates > settings.ek_certificate_dates)
    return "the TPM's chain has an expired certificate, which is no longer allowed";
  if (tpm.needs_sha1 && !settings.allow_sha1_certificates)
    return "the TPM's chain is signed with SHA-1, which is no longer allowed";
  for (std::size_t link = 0; link < tpm.path.size(); ++link) {
    if (is_listed(tpm, link))
      return "a CRL lists a certificate of the TPM's chain";
    if (settings.require_crls &&
        !is_covered(tpm, link, settings.allow_sha1_certificates, issued, now))
      return "require_crls is set, and no current CRL is known to cover the TPM's chain";
  }
  return std::nullopt;
}

} // namespace custos::attestation

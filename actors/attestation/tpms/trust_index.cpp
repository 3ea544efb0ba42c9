#include "actors/attestation/tpms/trust_index.hpp"

#include "actors/attestation/tpms/listed_keys.hpp"

#include <algorithm>
#include <atomic>
#include <set>
#include <string>
#include <tuple>
#include <unordered_map>
#include <vector>

namespace custos::attestation {

namespace {

/// Makers write "id:474f4f47" and "id:474F4F47": letter case does not tell TPMs apart.
bool same_text(std::string_view a, std::string_view b) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c; };
  return std::ranges::equal(a, b, {}, lower, lower);
}

bool fits(std::string_view denied, std::string_view own) {
  return denied.empty() || same_text(denied, own);
}
bool fits(byte_view denied, byte_view own) {
  return denied.empty() || std::ranges::equal(denied, own);
}

bool applies(const denial& d, const tpm_description& tpm) {
  const auto is_its_key = [&tpm](byte_view key) { return fits(key, tpm.ek_spki_sha256); };
  return fits(d.manufacturer, tpm.manufacturer) && fits(d.model, tpm.model) &&
         fits(d.firmware, tpm.firmware) && fits(d.serial, tpm.serial) &&
         (is_its_key(d.ek_spki_sha256) || std::ranges::any_of(d.other_keys, is_its_key)) &&
         fits(byte_view(d.ak_name), tpm.ak_name);
}

bool needs_certificate(const denial& d) {
  return !d.manufacturer.empty() || !d.model.empty() || !d.firmware.empty() || !d.serial.empty();
}

/// Of the settings, those that decide about endorsement keys.
auto decisive(const attestation_settings& s) {
  return std::tie(s.require_endorsement_keys, s.require_certificate_validation,
                  s.ek_certificate_dates, s.require_crls, s.allow_sha1_certificates);
}

std::string text_of(byte_view octets) {
  return std::string(as_text(octets));
}

} // namespace

// Each part holds the objects it was made of: so long, a changed index has another identity.

struct trust_index::authorities {
  object_index<tpm_ca> source;
  crypto::anchor_set anchors;
  std::unordered_map<const x509_st*, ek_profile> profiles;
  std::vector<crypto::certificate_revocation_list> crls;
  std::set<crypto::unix_seconds> dates{INT64_MAX};
  bool all_relaxed = false;

  explicit authorities(const object_index<tpm_ca>& from) : source(from) {
    std::vector<crypto::certificate> parsed;
    std::unordered_map<std::string, const x509_st*> known; // DER, to tell one from its copies
    all_relaxed = !from.empty();
    for (const auto& [name, ca] : from) {
      all_relaxed = all_relaxed && ca.profile == ek_profile::relaxed;
      for (const auto& der : ca.certificates)
        add(der, ca.profile, parsed, known);
      for (const auto& der : ca.crls)
        if (auto crl = crypto::crl_from_der(der); crl)
          crls.push_back(*std::move(crl));
    }
    for (const auto& certificate : parsed)
      dates.insert({certificate.not_before(), certificate.not_after()});
    for (const auto& crl : crls)
      dates.insert({crl.last_update(), crl.next_update()});
    anchors = crypto::anchor_set(std::move(parsed));
  }

private:
  void add(const bytes& der, ek_profile profile, std::vector<crypto::certificate>& parsed,
           std::unordered_map<std::string, const x509_st*>& known) {
    const auto seen = known.find(text_of(der));
    if (seen != known.end()) {
      if (profile == ek_profile::tcg)
        profiles[seen->second] = profile;
      return;
    }
    auto one = crypto::certificate_from_der(der);
    if (!one)
      return;
    known.emplace(text_of(der), one->handle());
    profiles.emplace(one->handle(), profile);
    parsed.push_back(*std::move(one));
  }
};

struct trust_index::denied {
  object_index<denial> source;
  /// Looked up by the member that tells most; one with both keys is found by the EK.
  std::unordered_multimap<std::string, const denial*> by_ek, by_ak;
  std::vector<const denial*> others;
  bool by_certificate = false;

  explicit denied(const object_index<denial>& from) : source(from) {
    for (const auto& [name, d] : source) {
      by_certificate = by_certificate || needs_certificate(d);
      for (const auto& key : d.other_keys)
        by_ek.emplace(text_of(key), &d);
      if (!d.ek_spki_sha256.empty())
        by_ek.emplace(text_of(d.ek_spki_sha256), &d);
      else if (!d.ak_name.empty())
        by_ak.emplace(text_of(d.ak_name), &d);
      else if (needs_certificate(d))
        others.push_back(&d); // one without any member would deny everybody: it denies nobody
    }
  }

  static const denial* find(const std::unordered_multimap<std::string, const denial*>& in,
                            byte_view key, const tpm_description& tpm) {
    if (key.empty() || in.empty())
      return nullptr;
    const auto [first, last] = in.equal_range(text_of(key));
    for (auto at = first; at != last; ++at)
      if (applies(*at->second, tpm))
        return at->second;
    return nullptr;
  }
};

trust_index::trust_index(const config_snapshot& from, const trust_index* before)
    : settings_(from.settings) {
  authorities_ = before != nullptr && before->authorities_->source.same_as(from.tpm_cas)
                     ? before->authorities_
                     : std::make_shared<const authorities>(from.tpm_cas);
  listed_ = before != nullptr && before->listed_->is_of(from.endorsement_keys)
                ? before->listed_
                : std::make_shared<const listed_keys>(
                      from.endorsement_keys, before == nullptr ? nullptr : before->listed_.get());
  denied_ = before != nullptr && before->denied_->source.same_as(from.denials)
                ? before->denied_
                : std::make_shared<const denied>(from.denials);
  static std::atomic<std::uint64_t> generations = 0;
  const bool differs_only_in_keys = before != nullptr && authorities_ == before->authorities_ &&
                                    denied_ == before->denied_ &&
                                    decisive(settings_) == decisive(before->settings_);
  generation_ = differs_only_in_keys ? before->generation_ : ++generations;
}

bool trust_index::is_of(const config_snapshot& snapshot) const {
  return decisive(settings_) == decisive(snapshot.settings) &&
         authorities_->source.same_as(snapshot.tpm_cas) &&
         listed_->is_of(snapshot.endorsement_keys) && denied_->source.same_as(snapshot.denials);
}

const crypto::anchor_set& trust_index::anchors() const {
  return authorities_->anchors;
}

std::span<const crypto::certificate_revocation_list> trust_index::crls() const {
  return authorities_->crls;
}

crypto::unix_seconds trust_index::next_date(crypto::unix_seconds now) const {
  return *authorities_->dates.lower_bound(now);
}

ek_profile trust_index::profile_below(const crypto::certificate& anchor) const {
  const auto found = authorities_->profiles.find(anchor.handle());
  return found == authorities_->profiles.end() ? ek_profile::tcg : found->second;
}

ek_profile trust_index::profile_of_all() const {
  return authorities_->all_relaxed ? ek_profile::relaxed : ek_profile::tcg;
}

const endorsement_key* trust_index::listed(const crypto::sha256_digest& ek_spki_sha256) const {
  return listed_->find(ek_spki_sha256);
}

trust_conditions trust_index::conditions_for(const crypto::sha256_digest& ek_spki_sha256) const {
  trust_conditions out{generation_, std::nullopt};
  if (const auto* const key = listed(ek_spki_sha256); key != nullptr)
    out.listing = key->certificate ? crypto::sha256(*key->certificate) : crypto::sha256_digest{};
  return out;
}

const denial* trust_index::denies(const tpm_description& tpm) const {
  if (const auto* const d = denied::find(denied_->by_ek, tpm.ek_spki_sha256, tpm); d != nullptr)
    return d;
  if (const auto* const d = denied::find(denied_->by_ak, tpm.ak_name, tpm); d != nullptr)
    return d;
  for (const auto* const d : denied_->others)
    if (applies(*d, tpm))
      return d;
  return nullptr;
}

bool trust_index::denies_by_certificate() const {
  return denied_->by_certificate;
}

} // namespace custos::attestation

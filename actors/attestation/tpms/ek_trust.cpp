#include "actors/attestation/tpms/ek_trust.hpp"

#include "adapters/crypto/crl_summary.hpp"
#include "adapters/crypto/roca.hpp"
#include "adapters/crypto/spki.hpp"
#include "adapters/text/shell_word.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"

#include <algorithm>
#include <deque>
#include <utility>

namespace custos::attestation {

namespace {

constexpr const char* not_trusted_check = "ek-not-trusted";
/// Of a certificate that is no DER, as those of some TPMs: only OpenSSL reads its dates.
constexpr crypto::unix_seconds unknown_life_s = 60;
constexpr std::size_t kept_intermediates_max = 32;

error not_trusted(std::string message) {
  return check_error(not_trusted_check, "/ek_certificate", std::move(message));
}

/// The address comes from the host, so a node never follows it.
std::string missing_issuer_advice(const crypto::certificate& highest) {
  constexpr std::size_t address_chars_max = 256;
  const auto address = tpm::issuer_uri_of(highest);
  if (!address.starts_with("http") || address.size() > address_chars_max)
    return {};
  return ". If you trust its root, run `custos trust fetch-ca " + text::shell_word(address) + "`";
}

error denied(const denial& d) {
  const bool by_ak = !d.ak_name.empty();
  auto message =
      std::string(by_ak ? "the attestation key" : "the TPM") + " is denied by \"" + d.name + "\"";
  if (!d.reason.empty())
    message += ": " + d.reason;
  return caused_by(cause::denied, by_ak
                                      ? check_error("ak-denied", "/ak_public", std::move(message))
                                      : check_error("ek-denied", "/ek_public", std::move(message)));
}

std::optional<error> weak_key(const crypto::key& ek) {
  if (ek.type() != crypto::key_type::rsa)
    return std::nullopt;
  const auto numbers = crypto::rsa_numbers_of(ek);
  if (!numbers)
    return check_error("ek-denied", "/ek_public", numbers.failure().message);
  if (crypto::has_roca_mark(numbers->modulus))
    return check_error(
        "ek-denied", "/ek_public",
        "the RSA key was made by the generator of CVE-2017-15361: its private key can be "
        "computed; the TPM needs a firmware update and a new endorsement key");
  return std::nullopt;
}

/// As long as the facts are.
tpm_description with(tpm_description known, const tpm::ek_certificate_facts& facts) {
  known.manufacturer = facts.manufacturer;
  known.model = facts.model;
  known.firmware = facts.version;
  known.serial = facts.serial;
  return known;
}

/// A certificate of another key says nothing about this TPM, denied or not.
std::optional<tpm::ek_certificate_facts> facts_of(byte_view der, const crypto::key& ek) {
  const auto cert = crypto::certificate_from_nv(der);
  if (!cert || !cert->public_key().same_public(ek))
    return std::nullopt;
  return tpm::read_ek_facts(*cert);
}

/// By what is known without a certificate, by the one presented, and by the one that was imported
/// when the key was listed: a host that keeps its certificate to itself gains nothing by that.
result<void> check_denials(const ek_claim& claim, const crypto::sha256_digest& fingerprint,
                           const endorsement_key* listed, const trust_index& trust) {
  tpm_description known;
  known.ek_spki_sha256 = fingerprint;
  known.ak_name = claim.ak_name;
  if (const auto* const d = trust.denies(known); d != nullptr)
    return denied(*d);
  if (!trust.denies_by_certificate())
    return {};
  const auto check = [&](byte_view certificate) -> result<void> {
    const auto facts = facts_of(certificate, claim.ek_public);
    const auto* const d = facts ? trust.denies(with(known, *facts)) : nullptr;
    if (d != nullptr)
      return denied(*d);
    return {};
  };
  if (!claim.chain.empty())
    CUSTOS_CHECK(check(claim.chain.front()));
  if (listed != nullptr && listed->certificate)
    CUSTOS_CHECK(check(*listed->certificate));
  return {};
}

/// All TPMs of a maker bring the same few, and OpenSSL 3.0 takes longer to read a certificate than
/// to verify it. So each thread keeps the last ones; having been read makes none trusted.
result<crypto::certificate> read_intermediate(const bytes& der) {
  static thread_local std::deque<crypto::certificate> kept;
  if (const auto found = std::ranges::find(kept, der, &crypto::certificate::der);
      found != kept.end())
    return *found;
  CUSTOS_TRY(auto read, crypto::certificate_from_nv(der));
  if (kept.size() == kept_intermediates_max)
    kept.pop_front();
  kept.push_back(read);
  return read;
}

crypto::verify_options path_options(const attestation_settings& settings, crypto::unix_seconds now,
                                    bool is_bound) {
  crypto::verify_options options;
  options.now = now;
  if (is_bound)
    options.expired = crypto::may_expire::any;
  else if (settings.ek_certificate_dates != certificate_dates::enforced)
    options.expired = settings.ek_certificate_dates == certificate_dates::ek_may_expire
                          ? crypto::may_expire::leaf
                          : crypto::may_expire::any;
  options.allow_sha1 = settings.allow_sha1_certificates;
  return options;
}

/// Returns the basis of a TPM whose certificate leads to no trusted CA.
tpm_basis basis_without_path(const tpm::ek_certificate_facts& facts) {
  tpm_basis out;
  out.manufacturer = facts.manufacturer;
  out.model = facts.model;
  out.firmware = facts.version;
  out.path = {{0, basis_serial(facts.serial)}};
  return out;
}

/// Records a trusted path, and which of the lenient settings it needs.
tpm_basis basis_of_path(const ek_certificate_judgement& judged,
                        const std::vector<crypto::certificate>& intermediates,
                        const trust_index& trust, crypto::unix_seconds now, bool is_bound) {
  const auto& settings = trust.settings();
  const auto& path = judged.path;
  auto out = basis_without_path(judged.facts);
  out.anchor = basis_digest(path.back().der());
  out.crls_checked = settings.require_crls;
  for (std::size_t i = 0; i + 1 < path.size(); ++i) {
    out.path.resize(i + 1);
    out.path[i] = {crypto::issuer_name_hash(path[i]), basis_serial(path[i].serial_hex())};
    if (out.crls_checked && std::ranges::none_of(trust.crls(), [&](const auto& list) {
          return list.issuer() == path[i].issuer();
        }))
      out.needs_indirect_crl = true;
  }
  if (!is_bound && settings.ek_certificate_dates != certificate_dates::enforced)
    for (std::size_t i = 0; i < path.size(); ++i)
      if (path[i].not_after() <= now)
        out.needs_dates =
            i == 0 ? certificate_dates::ek_may_expire : certificate_dates::any_may_expire;
  if (settings.allow_sha1_certificates) {
    auto strict = path_options(settings, now, is_bound);
    strict.allow_sha1 = false;
    out.needs_sha1 = !trust.anchors().path(path.front(), intermediates, strict);
  }
  out.needs_relaxed_profile = trust.profile_below(path.back()) == ek_profile::relaxed &&
                              !tpm::check_ek_certificate(path.front(), ek_profile::tcg);
  return out;
}

result<void> check_certificate(const ek_claim& claim, const trust_index& trust,
                               crypto::unix_seconds now, tpm_basis* basis) {
  if (claim.chain.empty())
    return not_trusted("the endorsement key is not listed and came without a certificate");
  if (trust.anchors().certificates().empty())
    return not_trusted("the endorsement key is not listed and no TPM CA is configured");
  const auto unreadable = [](const error& why) {
    return not_trusted("the EK certificate chain does not parse: " + why.message);
  };
  const auto leaf = crypto::certificate_from_nv(claim.chain.front());
  if (!leaf)
    return unreadable(leaf.failure());
  std::vector<crypto::certificate> intermediates;
  for (const auto& der : std::span(claim.chain).subspan(1)) {
    auto one = read_intermediate(der);
    if (!one)
      return unreadable(one.failure());
    intermediates.push_back(*std::move(one));
  }
  if (!leaf->public_key().same_public(claim.ek_public))
    return not_trusted("the EK certificate is for another key than the EK presented");
  auto judged = judge_ek_certificate(*leaf, intermediates, trust, now, claim.is_bound);
  for (auto* const part : {&judged.chain, &judged.revocation, &judged.profile})
    if (*part)
      return std::move(**part);
  if (basis != nullptr)
    *basis = basis_of_path(judged, intermediates, trust, now, claim.is_bound);
  return {};
}

} // namespace

ek_certificate_judgement judge_ek_certificate(const crypto::certificate& leaf,
                                              const std::vector<crypto::certificate>& intermediates,
                                              const trust_index& trust, crypto::unix_seconds now,
                                              bool is_bound) {
  const auto& settings = trust.settings();
  ek_certificate_judgement out;
  out.strength = weak_key(leaf.public_key());
  auto profile = trust.profile_of_all();
  if (const auto path =
          trust.anchors().path(leaf, intermediates, path_options(settings, now, is_bound));
      path) {
    out.path = *path;
    profile = trust.profile_below(path->back());
    const auto check = [&](bool require_current) {
      return crypto::check_revocation(*path, trust.crls(),
                                      {.now = now,
                                       .require_current = require_current,
                                       .allow_sha1 = settings.allow_sha1_certificates,
                                       .anchors = trust.anchors().certificates(),
                                       .intermediates = intermediates});
    };
    if (const auto unrevoked = check(settings.require_crls); !unrevoked)
      out.revocation =
          caused_by(settings.require_crls && check(false) ? cause::crl_overdue : cause::none,
                    not_trusted("the EK certificate or its chain: " + unrevoked.failure().message));
  } else {
    auto undated = path_options(settings, now, is_bound);
    undated.ignore_validity = true;
    out.chain = caused_by(
        trust.anchors().path(leaf, intermediates, undated) ? cause::certificate_dates : cause::none,
        not_trusted("the EK certificate does not lead to a trusted TPM CA: " +
                    path.failure().message + ". Its issuer is " + leaf.issuer() +
                    missing_issuer_advice(intermediates.empty() ? leaf : intermediates.back())));
  }
  out.facts = tpm::read_ek_facts(leaf);
  if (auto fits = tpm::check_ek_certificate(leaf, profile); !fits)
    out.profile = std::move(fits).failure();
  return out;
}

bool is_bound_to(const config_snapshot& config, const std::string& host,
                 const crypto::sha256_digest& ek) {
  const auto found = config.hosts.find(host);
  return found != config.hosts.end() && crypto::equal(found->second.ek_spki_sha256, ek);
}

bool trusts_by_list_alone(const attestation_settings& settings, const endorsement_key* listed) {
  return listed != nullptr &&
         !(settings.require_endorsement_keys && settings.require_certificate_validation);
}

result<crypto::sha256_digest> check_ek_trust(const ek_claim& claim, const trust_index& trust,
                                             crypto::unix_seconds now, tpm_basis* basis) {
  const auto fingerprint = crypto::sha256(claim.ek_public.spki_der());
  const auto& settings = trust.settings();
  const auto* const listed = trust.listed(fingerprint);
  if (auto weak = weak_key(claim.ek_public); weak)
    return *std::move(weak);
  CUSTOS_CHECK(check_denials(claim, fingerprint, listed, trust));
  if (settings.require_endorsement_keys && listed == nullptr)
    return not_trusted("only listed endorsement keys are accepted and this one is not listed "
                       "(SHA-256 of its public key: " +
                       crypto::hex(fingerprint) + ")");
  if (!trusts_by_list_alone(settings, listed)) {
    CUSTOS_CHECK(check_certificate(claim, trust, now, basis));
  } else if (basis != nullptr && !check_certificate(claim, trust, now, basis)) {
    // A listed key needs no path. If it has one, its tokens outlive its removal from the list.
    const auto facts =
        claim.chain.empty() ? std::nullopt : facts_of(claim.chain.front(), claim.ek_public);
    *basis = facts ? basis_without_path(*facts) : tpm_basis{};
  }
  return fingerprint;
}

crypto::unix_seconds ek_trust_stands_until(const std::vector<bytes>& chain,
                                           const trust_index& trust, crypto::unix_seconds now) {
  auto until = trust.next_date(now);
  for (const auto& der : chain) {
    const auto dates = crypto::validity_of(der).value_or(crypto::validity{0, now + unknown_life_s});
    for (const auto date : {dates.not_before, dates.not_after})
      if (date >= now)
        until = std::min(until, date);
  }
  return until;
}

} // namespace custos::attestation

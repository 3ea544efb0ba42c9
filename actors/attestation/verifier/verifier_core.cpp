#include "actors/attestation/verifier/verifier_core.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/boot_phase.hpp"
#include "actors/attestation/boot/measured_boot.hpp"
#include "actors/attestation/ima/ima_receipt.hpp"
#include "actors/attestation/token/token.hpp"
#include "adapters/jose/jose.hpp"
#include "adapters/tpm/make_credential.hpp"
#include "messages/boot_ids.hpp"
#include "messages/causes.hpp"
#include "messages/clock.hpp"
#include "messages/config_commands.hpp"
#include "messages/first_difference.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"
#include "messages/protocol/attestation/quote_binding.hpp"

#include <algorithm>
#include <set>

namespace custos::attestation {

namespace {

/// A verdict keeps a limited message, which must have room for the event that differs.
constexpr std::size_t refusal_change_bytes_max = 300;

constexpr std::size_t known_aks_max = 4096;
constexpr std::size_t credential_secret_bytes = 32;
constexpr std::int64_t clock_skew_s = 300;

/// Check 1.
result<void> check_sizes(const evidence& e, const attestation_settings& s) {
  std::size_t total = e.ak_certificate.size() + e.quote.size() + e.signature.size() +
                      e.event_log.size() + e.os_log.size() + e.transport_key.size() +
                      e.ima_log.size();
  for (const auto& p : e.pcrs)
    total += p.value.size();
  struct part {
    const char *field, *name;
    std::size_t bytes, bytes_max;
  };
  for (const auto& p :
       {part{"", "evidence", total, s.evidence_bytes_max},
        part{"/event_log", "an event log", e.event_log.size(), s.event_log_bytes_max},
        part{"/ima_log", "an IMA log", e.ima_log.size(), s.ima_log_bytes_max}})
    if (p.bytes > p.bytes_max)
      return check_error("evidence-size", p.field,
                         std::string("expected ") + p.name + " of at most " +
                             std::to_string(p.bytes_max) + " bytes");
  return {};
}

/// Check 10.
result<void> check_digest(const evidence& e, const tpm::attest& quote, const ak_identity& ak) {
  CUSTOS_TRY(const auto digest, about("/pcrs", tpm::pcr_composite_digest(ak.ak.scheme->hash,
                                                                         quote.selection, e.pcrs)));
  if (crypto::equal(digest, quote.pcr_digest))
    return {};
  auto failed = check_error("pcr-digest", "/pcrs", "the PCR values are not those that were quoted");
  failed.retryable = true; // they may have moved between read and quote
  return failed;
}

attested_boot boot_in(const evidence& e, std::span<const quoted_bank> banks) {
  attested_boot out;
  out.banks = banks;
  out.event_log = e.event_log;
  out.os_log = e.os_log;
  out.ima_log = e.ima_log;
  out.ima_first = e.ima_first;
  out.ima_more = e.ima_more;
  return out;
}

/// Fails unless a TPM may take a name that is not bound.
result<void> check_unbound_host(const host_id& host, byte_view ek, const config_snapshot& config) {
  // The binding of another host's TPM fails later, after the quote, so that the attempt is listed.
  const bool fails_later = config.settings.open_enrolment && host_with_key(config, ek) != nullptr;
  if (const auto* const quarantine = fails_later ? nullptr : quarantine_of(config, host, ek))
    return check_error("host-quarantined", "/host",
                       quarantine->host == host ? "the host is quarantined"
                                                : "the TPM is quarantined as " + quarantine->host);
  if (!config.settings.open_enrolment)
    return check_error("host-not-admitted", "/host",
                       "the cluster admits only known hosts: join with a token, or have an "
                       "administrator run `custos host admit` or `custos host bind`");
  if (const auto allowed = check_new_host_name(host, "/host"); !allowed)
    return check_error("host-not-admitted", "/host", allowed.failure().message);
  return {};
}

/// A CA from before a rekey proves nothing, but the binding may already name the same keys. Hosts
/// that cannot enrol in their initramfs depend on that.
result<void> check_ak_issuer(const ak_identity& who, const host_id& host,
                             const config_snapshot& config) {
  if (!who.is_from_former_ca)
    return {};
  if (const auto bound = config.hosts.find(host);
      bound != config.hosts.end() && crypto::equal(bound->second.ak_name, who.ak.name) &&
      crypto::equal(bound->second.ek_spki_sha256, crypto::sha256(who.ek_spki)))
    return {};
  return check_error("ak-certificate", "/ak_certificate",
                     "the AK certificate is from before a rekey; enrol again");
}

} // namespace

challenge verifier_core::make_challenge(const config_ptr& config, std::int64_t now) const {
  return make_ticket(keys_->challenge_key->reveal_secret(), now, *config);
}

result<attestation_key_issued>
verifier_core::issue_attestation_key(const attestation_key_request& request,
                                     const config_ptr& config, std::int64_t now) {
  if (!is_host_name(request.host))
    return field_error(errc::invalid_argument, "/host",
                       "expected a host id: 1 to 128 of A-Z a-z 0-9 . _ -");
  auto ek = tpm::parse_public(request.ek_public);
  if (!ek)
    return field_error(errc::invalid_argument, "/ek_public", ek.failure().message);
  CUSTOS_CHECK(about("/ek_public", tpm::check_endorsement_key(*ek)));
  ak_identity who;
  if (request.ek_intermediates.size() >= ek_chain_certificates_max)
    return field_error(errc::too_large, "/ek_intermediates", "expected at most 5 certificates");
  if (!request.ek_certificate.empty()) {
    CUSTOS_TRY(const auto leaf,
               about("/ek_certificate", crypto::certificate_from_nv(request.ek_certificate)));
    who.ek_chain.push_back(leaf.der());
    who.ek_chain.insert(who.ek_chain.end(), request.ek_intermediates.begin(),
                        request.ek_intermediates.end());
  }
  auto ak = tpm::parse_public(request.ak_public);
  if (!ak)
    return field_error(errc::invalid_argument, "/ak_public", ak.failure().message);
  who.ek_spki = ek->key.spki_der();
  const host_id host(current_name(*config, request.host, crypto::sha256(who.ek_spki)));
  const bool is_bound = is_bound_to(*config, host, crypto::sha256(who.ek_spki));
  CUSTOS_TRY(const auto fingerprint,
             check_ek_trust({ek->key, who.ek_chain, ak->name, is_bound}, *trust_.at(config), now));
  CUSTOS_CHECK(about("/ak_public", tpm::check_attestation_key(*ak, config->settings.allow_sha1)));
  // The binding comes with the first attestation, which proves possession.
  CUSTOS_CHECK(check_host(host, fingerprint, ak->name, *config));
  who.host = request.host;
  who.ak = *std::move(ak);
  who.not_before = now - clock_skew_s;
  who.not_after = now + config->settings.ak_certificate_life_s;
  CUSTOS_TRY(const auto certificate,
             issue_ak_certificate(who, keys_->ak_ca_key, keys_->ak_ca_certificate));
  const auto secret = crypto::random_secret(credential_secret_bytes);
  CUSTOS_TRY(auto credential, tpm::make_credential(*ek, who.ak.name, secret.reveal_secret()));
  attestation_key_issued out;
  CUSTOS_TRY(out.encrypted_certificate,
             encrypt_ak_certificate(secret.reveal_secret(), certificate.der()));
  out.credential_blob = std::move(credential.id_object);
  out.encrypted_secret = std::move(credential.encrypted_secret);
  return out;
}

result<verifier_core::known_ak*> verifier_core::find_ak(const evidence& e) {
  const auto id = crypto::sha256(e.ak_certificate);
  auto found = known_.find(id);
  if (found == known_.end()) {
    CUSTOS_TRY(auto identity,
               read_ak_certificate(e.ak_certificate, keys_->ak_ca_key, keys_->former_ak_cas));
    known_ak fresh;
    fresh.ek_spki_sha256 = crypto::sha256(identity.ek_spki);
    fresh.certificate_sha256 = id;
    fresh.identity = std::move(identity);
    if (known_.size() >= known_aks_max)
      known_.erase(known_.begin());
    found = known_.emplace(id, std::move(fresh)).first;
  }
  return &found->second;
}

std::string_view verifier_core::sender_of(const evidence& e, const config_snapshot& config) {
  const auto known = find_ak(e); // The appraisal reports a failure.
  return known ? current_name(config, e.host, (*known)->ek_spki_sha256) : e.host;
}

std::string_view verifier_core::sender_of(const evidence_by_digest& e,
                                          const config_snapshot& config) {
  return sender_of(e.rest, config);
}

std::string_view verifier_core::sender_of(const renewal& r, const config_snapshot& config) {
  const auto known = known_.find(r.ak_certificate_sha256);
  return known == known_.end() ? r.rest.host
                               : current_name(config, r.rest.host, known->second.ek_spki_sha256);
}

result<void> verifier_core::check_certificate(const known_ak& known, const host_id& host,
                                              const config_snapshot& config, std::int64_t now) {
  const auto& ak = known.identity;
  if (now < ak.not_before || now >= ak.not_after)
    return check_error("ak-certificate", "/ak_certificate",
                       "the AK certificate is not valid now; enrol again");
  if (ak.host != host && current_name(config, ak.host, known.ek_spki_sha256) != host)
    return check_error("ak-certificate", "/host", "the AK certificate is for another host");
  return {};
}

/// The EK that the AK stands for is trusted now, not only when the AK was certified.
result<void> verifier_core::check_ek_of(known_ak& known, const host_id& host,
                                        const config_ptr& config, std::int64_t now) {
  const auto& trust = trust_.at(config);
  const auto conditions = trust->conditions_for(known.ek_spki_sha256);
  const bool is_bound = is_bound_to(*config, host, known.ek_spki_sha256);
  const auto applies = [&](const std::shared_ptr<const tpm_finding>& finding) {
    return finding && (is_bound || !finding->needs_binding) &&
           finding->applies(known.certificate_sha256, conditions, now);
  };
  if (applies(known.finding))
    return {};
  // Another verifier may have made the check, or this one before it evicted the key.
  known.finding = shared_.hosts->finding_of(host);
  known.has_shared_finding = applies(known.finding);
  if (known.has_shared_finding)
    return {};
  known.finding = nullptr;
  tpm_finding found{known.certificate_sha256,
                    conditions,
                    ek_trust_stands_until(known.identity.ek_chain, *trust, now),
                    {},
                    is_bound};
  CUSTOS_TRY(const auto ek_public, crypto::public_key_from_spki(known.identity.ek_spki));
  CUSTOS_CHECK(
      check_ek_trust({ek_public, known.identity.ek_chain, known.identity.ak.name, is_bound}, *trust,
                     now, &found.basis));
  known.finding = std::make_shared<const tpm_finding>(std::move(found));
  return {};
}

result<bool> verifier_core::check_host(const host_id& host, const crypto::sha256_digest& ek,
                                       byte_view ak_name, const config_snapshot& config) {
  const auto bound = config.hosts.find(host);
  if (bound == config.hosts.end()) {
    CUSTOS_CHECK(check_unbound_host(host, ek, config));
    return false;
  }
  const auto& binding = bound->second;
  if (binding.quarantined)
    return check_error("host-quarantined", "/host", "the host is quarantined");
  if (!crypto::equal(binding.ek_spki_sha256, ek))
    return caused_by(
        cause::other_tpm,
        check_error("host-binding", "/host", "the host id is bound to another endorsement key"));
  if (!binding.ak_name.empty() && !crypto::equal(binding.ak_name, ak_name))
    return check_error("host-binding", "/host",
                       "the host is bound to another attestation key: an administrator must forget "
                       "the host before it can have a new one");
  return true;
}

result<void> verifier_core::read_transport_key(known_ak& known, const bytes& spki) {
  if (!spki.empty() && known.transport_spki == spki)
    return {};
  const auto key = crypto::public_key_from_spki(spki);
  if (!key || key->type() != crypto::key_type::p256)
    return field_error(errc::invalid_argument, "/transport_key", "expected a P-256 public key");
  CUSTOS_TRY(const auto thumbprint, jose::thumbprint_digest(*key));
  std::ranges::copy(thumbprint, known.transport_thumbprint.begin());
  known.transport_spki = spki;
  return {};
}

result<tpm::attest> verifier_core::check_quote(const evidence& e, const ak_identity& ak,
                                               const crypto::sha256_digest& binding,
                                               bool allow_sha1) {
  CUSTOS_TRY(auto quote, about("/quote", tpm::parse_quote(e.quote)));                       // 4, 5
  CUSTOS_TRY(const auto signature, about("/signature", tpm::parse_signature(e.signature))); // 6
  CUSTOS_CHECK(
      about("/signature", tpm::verify_quote_signature(ak.ak, e.quote, signature, allow_sha1)));
  if (!crypto::equal(quote.extra_data, binding)) // 7
    return check_error("quote-binding", "/quote",
                       "the quote is for another challenge or another transport key");
  return quote;
}

const boot_policy& verifier_core::current_policy(const config_ptr& config) {
  if (!policy_ || !policy_->is_of(*config))
    policy_ = shared_.policies->of(config);
  return *policy_;
}

/// Nothing is authentic yet: this only decides whether the log is asked for.
bool verifier_core::knows_boot(const evidence_by_digest& named, const config_ptr& config,
                               std::int64_t now) {
  const auto& e = named.rest;
  const auto quote = tpm::parse_quote(e.quote);
  if (!stands_alone(e) || !quote)
    return false;
  // When a large fleet boots, each log would only evict another. The node asks for it at the host's
  // next attestation instead, so that `custos host attest` still makes it keep the evidence.
  if (!is_kept(e.host, kept_id_of(e, named.event_log_sha256)) &&
      !shared_.hosts->boots_without_room(e.host, quote->clock.reset_count,
                                         config->settings.evidence_hosts_max))
    return false;
  const auto known = find_ak(e);
  if (!known || !check_certificate(**known, e.host, *config, now))
    return false;
  const auto banks = quoted_banks(*quote, e.pcrs);
  auto boot = boot_in(e, banks);
  boot.find_approvals(*config, e.host, (*known)->ek_spki_sha256);
  return boots_.knows(boot, named.event_log_sha256, config);
}

result<appraisal> verifier_core::run_checks(const evidence& e,
                                            const std::optional<crypto::sha256_digest>& known_log,
                                            const config_ptr& config, std::int64_t now,
                                            progress& reached, known_ak* renewing) {
  const auto& settings = config->settings;
  const bool is_renewal = renewing != nullptr;
  CUSTOS_CHECK(check_sizes(e, settings)); // 1
  CUSTOS_TRY(const auto ticket,
             check_ticket(keys_->challenge_key->reveal_secret(), e.ticket, now)); // 2
  if (!is_renewal)
    CUSTOS_CHECK(shared_.tickets->use(ticket, now));
  CUSTOS_TRY(auto* const known, is_renewal ? result<known_ak*>(renewing) : find_ak(e)); // 3
  CUSTOS_CHECK(check_certificate(*known, e.host, *config, now));
  CUSTOS_CHECK(check_ak_issuer(known->identity, e.host, *config));
  reached.of_host = true;
  CUSTOS_CHECK(check_ek_of(*known, e.host, config, now));
  const auto& ak = known->identity.ak;
  CUSTOS_TRY(const bool bound, check_host(e.host, known->ek_spki_sha256, ak.name, *config));
  if (is_renewal && !bound)
    return check_error("host-binding", "/host", "only a bound host can renew its token");
  if (!is_renewal)
    CUSTOS_CHECK(read_transport_key(*known, e.transport_key));
  const auto& thumbprint =
      is_renewal ? known->last->found.claims.key_thumbprint : known->transport_thumbprint;
  CUSTOS_TRY(auto quote, check_quote(e, known->identity, quote_binding(ticket.nonce, thumbprint),
                                     settings.allow_sha1)); // 4 to 7
  std::vector<quoted_bank> banks;
  if (is_renewal) {
    CUSTOS_CHECK(check_same_boot(quote, *known->last));
  } else {
    banks = quoted_banks(quote, e.pcrs);
    CUSTOS_CHECK(current_policy(config).images().check_selection(banks)); // 8
    CUSTOS_CHECK(check_digest(e, quote, known->identity));                // 10
  }
  reached.authentic = true; // The PCR values are the TPM's from here on.
  const clock_rules rules{settings.require_safe_clock,
                          (settings.challenge_life_s + std::uint64_t{clock_skew_s_max}) * 1000,
                          earliest_state_of(*config, e.host)};
  auto clock = shared_.hosts->see_clock(e.host, ak.name, quote.clock, rules, now); // 11
  if (!clock && (is_renewal || std::ranges::find(settings.audit_only, clock.failure().check) ==
                                   settings.audit_only.end()))
    return clock.failure();
  reached.quote = clock ? *clock : 0;
  if (!std::exchange(known->has_shared_finding, true)) // The host has a record by now.
    shared_.hosts->remember_finding(e.host, known->finding);
  auto out = is_renewal
                 ? result<appraisal>(known->last->found)
                 : appraise_boot(e, known_log, *known, quote.clock, banks, config, now, reached);
  if (!out)
    return out;
  // This must follow every check: a host whose renewal fails needs the ticket for its evidence.
  if (is_renewal)
    CUSTOS_CHECK(shared_.tickets->use(ticket, now));
  if (!clock)
    out->boot.findings.push_back({clock.failure().check, clock.failure().message});
  out->claims.nonce = to_bytes(byte_view(ticket.nonce));
  out->claims.challenged =
      ticket.made.value_or(ticket.expires - clock_skew_s_max - settings.challenge_life_s);
  out->claims.basis =
      token_basis{config->revision, image_digests_.of(out->image), known->finding->basis};
  out->claims.expires = now + settings.token_life_s;
  out->quote = reached.quote;
  out->unbound = !bound;
  reached.key = known;
  reached.quoted = std::move(quote);
  return out;
}

result<appraisal> verifier_core::appraise_boot(
    const evidence& e, const std::optional<crypto::sha256_digest>& known_log, const known_ak& known,
    const tpm::clock_info& clock, std::span<const quoted_bank> banks, const config_ptr& config,
    std::int64_t now, progress& reached) {
  const auto& policy = current_policy(config);
  auto boot = boot_in(e, banks);
  boot.ak_name = known.identity.ak.name;
  boot.reset_count = clock.reset_count;
  boot.find_approvals(*config, e.host, known.ek_spki_sha256);
  if (e.ima_first != 0) // hosts of format 1 have no receipts: this node may remember
    boot.ima = e.ima_receipt.empty() ? shared_.hosts->ima_of(e.host)
                                     : read_ima_receipt(keys_->challenge_key->reveal_secret(),
                                                        e.ima_receipt, clock.restart_count);
  appraisal out;
  auto& claims = out.claims;
  claims.event_log_sha256 = known_log ? *known_log : crypto::sha256(e.event_log);
  if (!known_log)
    keep_evidence(e, claims.event_log_sha256, clock.reset_count, now);
  auto judged = boots_.judge(boot, claims.event_log_sha256, policy, config); // 9, 12 to 17
  if (!judged) {
    boot.last = last_accepted_in(shared_.hosts->find(e.host), *config);
    reached.tpm = to_bytes(byte_view(known.ek_spki_sha256));
    reached.refused = boots_.change(boot, claims.event_log_sha256, policy, config);
    if (!is_check_of_boot(judged.failure().check)) // No approval would help.
      reached.refused = {{}, reached.refused.boot};
    if (const std::string words(split_change(reached.refused.change.sentence).description);
        !words.empty())
      judged.failure().message.insert(
          0, "the boot has changed: " + words.substr(0, refusal_change_bytes_max) +
                 std::string(first_difference_label));
  }
  CUSTOS_TRY(out.boot, std::move(judged));
  out.image = out.boot.image;
  claims.ek_spki_sha256 = known.ek_spki_sha256;
  claims.key_thumbprint = known.transport_thumbprint;
  claims.ak_name = known.identity.ak.name;
  claims.reset_count = clock.reset_count;
  claims.restart_count = clock.restart_count;
  claims.in_initramfs = is_in_initramfs(banks) && !out.boot.has_unmarked_initrd;
  out.partial = e.ima_more && out.boot.ima;
  appraise_software(e, boot, *config, now, out);
  return out;
}

result<appraisal> verifier_core::appraise(const evidence& e, const config_ptr& config,
                                          std::int64_t now) {
  auto outcome = appraise_before_binding(e, config, now);
  if (outcome && outcome->unbound)
    note(e, {true, true, outcome->quote, {}}, outcome, now);
  return outcome;
}

result<appraisal> verifier_core::appraise_before_binding(const evidence& e,
                                                         const config_ptr& config,
                                                         std::int64_t now) {
  progress reached;
  auto outcome = guarded([&] { return run_checks(e, {}, config, now, reached); });
  if (!outcome || !outcome->unbound)
    note(e, reached, outcome, now);
  return outcome;
}

result<bool> verifier_core::check_bound(const host_id& host, const appraisal& found,
                                        const config_ptr& config) {
  CUSTOS_TRY(const bool bound,
             check_host(host, found.claims.ek_spki_sha256, found.claims.ak_name, *config));
  if (!bound)
    return check_error("host-binding", "/host", "the host was forgotten meanwhile; attest again");
  return true;
}

result<attestation_granted> verifier_core::issue(const appraisal& found, const evidence& e,
                                                 const config_ptr& config, std::int64_t now) {
  attestation_granted out;
  out.host = e.host;
  out.image = found.image->name;
  out.image_version = found.image->version;
  out.knows_unmarked_initrd =
      found.boot.has_unmarked_initrd && !found.image->unmarked_initrds.empty();
  if (found.boot.ima) {
    out.ima_entries = found.boot.ima->state.entries;
    out.ima_receipt = make_ima_receipt(keys_->challenge_key->reveal_secret(), found.boot.ima->state,
                                       found.claims.restart_count);
  }
  if (!found.software_receipt.empty()) {
    out.ima_entries = found.software->entries;
    out.software_receipt = found.software_receipt;
  }
  if (found.partial)
    return out;
  out.software = found.software_verdict;
  auto claims = found.claims;
  if (out.software)
    claims.software = out.software->state;
  claims.issuer = keys_->issuer;
  claims.host = e.host;
  claims.issued = now;
  const std::int64_t life_s = config->settings.token_life_s;
  claims.expires = now + (claims.in_initramfs ? std::min(life_s, initramfs_token_life_s) : life_s);
  claims.id = crypto::base64url(crypto::random_bytes(16));
  claims.image = found.image->name;
  claims.image_version = found.image->version;
  claims.coverage = protocol::coverage_of_image(*found.image);
  claims.bank = found.image->bank;
  for (const auto& p : found.image->pcrs)
    (p.form == pcr_form::ignored ? claims.pcrs_ignored : claims.pcrs_used).push_back(p.pcr);
  claims.secure_boot = found.boot.secure_boot;
  claims.accepted_boot = found.boot.accepted_boot;
  claims.boot = found.boot.facts;
  if (claims.boot && !claims.accepted_boot.empty())
    claims.coverage = protocol::coverage_of_own_boot(*claims.coverage, *claims.boot);
  if (found.is_measured()) {
    claims.ima_entries = found.boot.ima->state.entries;
    claims.ima_ignored = found.image->ima->ignored;
  }
  claims.findings = found.boot.findings;
  claims.config_fingerprint = config->fingerprint;
  const auto& by = token_keys_.get(config).signer_at(now);
  CUSTOS_TRY(out.token, make_token(claims, by, config->settings.ear_claims));
  out.expires = claims.expires;
  if (e.reporting) {
    claims.audience = reporting_audience;
    claims.basis.reset();
    claims.expires = now + config->settings.reporting_token_life_s;
    claims.id = crypto::base64url(crypto::random_bytes(16));
    CUSTOS_TRY(out.reporting_token, make_token(claims, by, config->settings.ear_claims));
  }
  return out;
}

result<attestation_granted> verifier_core::grant(const evidence& e, const config_ptr& config,
                                                 std::int64_t now) {
  CUSTOS_TRY(const auto found, appraise(e, config, now));
  return issue(found, e, config, now);
}

std::optional<result<attestation_granted>>
verifier_core::grant(const evidence_by_digest& e, const config_ptr& config, std::int64_t now) {
  if (!knows_boot(e, config, now))
    return std::nullopt;
  progress reached;
  const auto found =
      guarded([&] { return run_checks(e.rest, e.event_log_sha256, config, now, reached); });
  note(e.rest, reached, found, now);
  if (!found)
    return result<attestation_granted>(found.failure());
  make_renewable(e, *found, std::move(reached), *config);
  return issue(*found, e.rest, config, now);
}

} // namespace custos::attestation

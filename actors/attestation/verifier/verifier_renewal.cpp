// Renewals. A host that has not booted anew has nothing new to tell but a quote. The quote's digest
// vouches for the PCR values that were judged, so the verdict stands while nothing else has
// changed.

#include "actors/attestation/verifier/verifier_core.hpp"
#include "actors/protocol/quote_binding.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

std::shared_ptr<const host_boots> boots_of(const config_snapshot& config, const host_id& host) {
  const auto found = config.boots.find(host);
  return found == config.boots.end() ? nullptr : found.shared();
}

bool is_same(const tpm::pcr_selection& a, const tpm::pcr_selection& b) {
  return a.bank == b.bank && a.mask == b.mask;
}

} // namespace

void verifier_core::make_renewable(const evidence_by_digest& e, const appraisal& found,
                                   progress reached, const config_snapshot& config) {
  // Without a number the quote's clock was found wrong: that finding is not of the next quote.
  if (found.quote == 0 || config.fingerprint.empty())
    return;
  reached.key->last = std::make_unique<const renewable>(renewable{
      found, std::move(reached.quoted.selection), std::move(reached.quoted.pcr_digest),
      config.fingerprint, boots_of(config, e.rest.host), kept_id_of(e.rest, e.event_log_sha256)});
}

bool verifier_core::still_holds(known_ak& known, const host_id& host, const config_ptr& config,
                                std::int64_t now) {
  const auto& last = known.last;
  if (!last || last->config_fingerprint != config->fingerprint ||
      last->boots != boots_of(*config, host) || !is_kept(host, last->kept_id))
    return false;
  const auto bound = check_host(host, known.ek_spki_sha256, known.identity.ak.name, *config);
  return bound && *bound && check_certificate(known.identity, host, now) &&
         check_ek_of(known, config, now);
}

std::optional<appraisal> verifier_core::renew(const renewal& r, const config_ptr& config,
                                              std::int64_t now) {
  const auto& e = r.rest;
  const auto named = known_.find(r.ak_certificate_sha256);
  if (named == known_.end() || !still_holds(named->second, e.host, config, now))
    return std::nullopt;
  const auto& ak = named->second.identity;
  const auto& last = *named->second.last;
  const auto& before = last.found.claims;
  const auto ticket = check_ticket(keys_->challenge_key->reveal_secret(), e.ticket, now);
  if (!ticket)
    return std::nullopt;
  const auto quote = check_quote(e, ak, quote_binding(ticket->nonce, before.key_thumbprint),
                                 config->settings.allow_sha1);
  if (!quote || !std::ranges::equal(quote->selection, last.selection, is_same) ||
      quote->pcr_digest != last.pcr_digest || quote->clock.reset_count != before.reset_count ||
      quote->clock.restart_count != before.restart_count)
    return std::nullopt;
  // The ticket last: whoever is not served here needs it for the evidence.
  const auto number = shared_.hosts->see_clock(e.host, ak.ak.name, quote->clock,
                                               config->settings.require_safe_clock, now);
  if (!number || !shared_.tickets->use(*ticket, now))
    return std::nullopt;
  auto found = last.found;
  found.claims.nonce = to_bytes(byte_view(ticket->nonce));
  found.claims.basis =
      token_basis{config->revision, image_digests_.of(found.image), named->second.basis};
  found.quote = *number;
  return found;
}

std::optional<result<attestation_granted>>
verifier_core::grant(const renewal& r, const config_ptr& config, std::int64_t now) {
  auto renewed = renew(r, config, now);
  if (!renewed)
    return std::nullopt;
  const result<appraisal> found = *std::move(renewed);
  note(r.rest, {true, true, found->quote, {}}, found, now);
  return issue(*found, r.rest, config, now);
}

} // namespace custos::attestation

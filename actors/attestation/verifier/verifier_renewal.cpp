// Renewals. A host that has not booted anew has nothing new to tell but a quote. The quote's digest
// vouches for the PCR values that were judged, so the verdict stands while nothing else has
// changed.

#include "actors/attestation/verifier/verifier_core.hpp"
#include "messages/protocol/attestation/quote_binding.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

std::shared_ptr<const host_boots> stored_boots(const config_snapshot& config, const host_id& host) {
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
  reached.key->last.reset();
  if (found.software_verdict && found.software_verdict->state != software_states::packaged)
    return; // An upload may change that verdict.
  auto repeated = found;
  repeated.software_receipt = std::string(); // The host keeps the one that it has.
  reached.key->last = std::make_unique<const renewable>(renewable{
      std::move(repeated), std::move(reached.quoted.selection),
      std::move(reached.quoted.pcr_digest), config.fingerprint, stored_boots(config, e.rest.host),
      kept_id_of(e.rest, e.event_log_sha256), config.revision});
}

bool verifier_core::still_holds(const renewable& last, const host_id& host,
                                const config_snapshot& config) const {
  return last.config_fingerprint == config.fingerprint &&
         (!last.found.software || last.revision == config.revision) &&
         last.boots == stored_boots(config, host) && is_kept(host, last.kept_id);
}

result<void> verifier_core::check_same_boot(const tpm::attest& quote, const renewable& last) {
  const auto& before = last.found.claims;
  if (!std::ranges::equal(quote.selection, last.selection, is_same) ||
      quote.pcr_digest != last.pcr_digest || quote.clock.reset_count != before.reset_count ||
      quote.clock.restart_count != before.restart_count)
    return field_error(errc::attestation_failed, "/quote", "the boot has changed");
  return {};
}

std::optional<result<attestation_granted>>
verifier_core::grant(const renewal& r, const config_ptr& config, std::int64_t now) {
  const auto named = known_.find(r.ak_certificate_sha256);
  if (named == known_.end() || !named->second.last ||
      !still_holds(*named->second.last, r.rest.host, *config))
    return std::nullopt;
  progress reached;
  const auto found = run_checks(r.rest, {}, config, now, reached, &named->second);
  if (!found)
    return std::nullopt; // The host sends its evidence next, and that gets the verdict.
  note(r.rest, reached, found, now);
  return issue(*found, r.rest, config, now);
}

} // namespace custos::attestation

// What the verifier puts on a host's record.

#include "actors/attestation/verifier/verifier_core.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"

namespace custos::attestation {

namespace {

/// A longer IMA log is judged, but not kept with the evidence.
constexpr std::size_t kept_ima_log_bytes_max = 1U << 20U;

} // namespace

/// PCR 10 changes all the time where there is IMA, and makes no other evidence.
crypto::sha256_digest verifier_core::kept_id_of(const evidence& e,
                                                const crypto::sha256_digest& event_log) {
  bytes known_by(event_log.begin(), event_log.end());
  known_by.reserve(known_by.size() + e.pcrs.size() * 64);
  for (const auto& v : e.pcrs)
    if (v.pcr != 10)
      known_by.insert(known_by.end(), v.value.begin(), v.value.end());
  // The same boot on another TPM is other evidence.
  if (const auto quote = tpm::parse_quote(e.quote))
    known_by.insert(known_by.end(), quote->qualified_signer.begin(), quote->qualified_signer.end());
  return crypto::sha256(known_by);
}

/// Also true where nobody keeps evidence.
bool verifier_core::is_kept(const host_id& host, const crypto::sha256_digest& kept_id) const {
  return !shared_.changed || shared_.hosts->keeps_evidence(host, kept_id);
}

/// What was authenticated is kept where it differs from what is kept already.
void verifier_core::keep_evidence(const evidence& e, const crypto::sha256_digest& event_log,
                                  std::uint32_t reset_count, std::int64_t now) {
  if (!shared_.changed || !shared_.hosts->is_new_evidence(e.host, kept_id_of(e, event_log)))
    return;
  auto kept = std::make_shared<kept_evidence>();
  kept->host = e.host;
  kept->at = now;
  kept->ak_certificate = e.ak_certificate;
  kept->pcrs = e.pcrs;
  kept->event_log = e.event_log;
  if (e.ima_first == 0 && !e.ima_more && e.ima_log.size() <= kept_ima_log_bytes_max)
    kept->ima_log = e.ima_log;
  kept->reset_count = reset_count;
  kept->os_log = e.os_log;
  shared_.changed(e.host, std::move(kept));
}

void verifier_core::note(const evidence& e, const progress& reached,
                         const result<appraisal>& outcome, std::int64_t now) {
  if (!reached.of_host)
    return; // somebody said this name: that says nothing of the host
  if (outcome && outcome->partial)
    return; // neither accepted nor refused yet
  host_verdict v;
  v.at = now;
  v.authentic = reached.authentic;
  if (outcome) {
    v.accepted = true;
    v.expires = outcome->claims.expires;
    if (outcome->claims.basis)
      v.basis = encode_basis(*outcome->claims.basis);
    v.image = outcome->image->name;
    v.image_version = outcome->image->version;
    v.image_name = image_name(*outcome->image);
    v.boot = outcome->boot.facts;
    v.tpm = to_bytes(byte_view(outcome->claims.ek_spki_sha256));
    v.findings = outcome->boot.findings;
    v.notes = outcome->boot.notes;
    v.watched_images = outcome->boot.watched;
    v.accepted_boot = outcome->boot.accepted_boot;
    v.firmware = outcome->boot.firmware;
    v.in_initramfs = outcome->claims.in_initramfs;
    v.secure_boot = outcome->boot.secure_boot;
    v.software = outcome->software;
    if (outcome->is_measured())
      v.ima_entries = outcome->boot.ima->state.entries;
    if (outcome->boot.ima)
      shared_.hosts->remember_ima(e.host, outcome->boot.ima->state);
  } else {
    const auto& why = outcome.failure();
    v.check = reason_of(why);
    v.message = why.message;
    v.cause = stated_cause_of(why);
    v.pcr = why.pcr;
    v.event = why.event;
    v.retryable = why.retryable;
    const auto& refused = reached.refused;
    v.boot = refused.boot;
    v.tpm = reached.tpm;
    v.change = refused.change.sentence;
    if (!v.change.empty())
      v.change_facts = refused.change.facts;
    v.image_name = refused.image_name;
    v.granted_again = refused.granted_again;
  }
  shared_.hosts->settle(e.host, std::move(v), reached.quote);
  if (shared_.changed)
    shared_.changed(e.host, nullptr);
}

void verifier_core::record_binding(const evidence& e, const appraisal& found,
                                   const result<attestation_granted>& granted, std::int64_t now) {
  note(e, {true, true, found.quote, {}}, granted ? result<appraisal>(found) : granted.failure(),
       now);
}

} // namespace custos::attestation

#include "actors/host/agent/evidence_form.hpp"

#include "adapters/octets/octets.hpp"
#include "messages/protocol/gateway/wire.hpp"

namespace custos::host {

namespace {

/// The logs are as they were if the PCR values are.
crypto::sha256_digest digest_of_left_out(const evidence& e) {
  octet_writer all;
  all.part(e.ak_certificate, 4).part(e.transport_key, 4).number(e.software_receipt ? 1 : 0, 1);
  for (const auto& p : e.pcrs)
    all.number(p.bank, 2).number(p.pcr, 1).part(p.value, 1);
  return crypto::sha256(all.view());
}

} // namespace

std::optional<evidence_form> longer_than(evidence_form form) {
  if (form == evidence_form::whole)
    return std::nullopt;
  return form == evidence_form::renewal ? evidence_form::by_digest : evidence_form::whole;
}

const char* path_of(evidence_form form) {
  if (form == evidence_form::renewal)
    return "/attestation/v1/tokens/renewals";
  return form == evidence_form::by_digest ? "/attestation/v1/tokens/by-digest"
                                          : "/attestation/v1/tokens";
}

result<std::string> body_of(const evidence& e, evidence_form form) {
  if (form == evidence_form::renewal)
    return gateway::encode_renewal(e);
  return form == evidence_form::by_digest ? gateway::encode_evidence_by_digest(e)
                                          : gateway::encode_evidence(e);
}

evidence_form form_chooser::shortest_for(const evidence& e) const {
  if (!stands_alone(e))
    return evidence_form::whole;
  if (e.software_receipt && e.software_receipt->empty())
    return evidence_form::by_digest; // A renewal brings no receipt.
  return renewable_ == digest_of_left_out(e) ? evidence_form::renewal : evidence_form::by_digest;
}

void form_chooser::granted(const evidence& e, evidence_form form) {
  renewable_ = form == evidence_form::whole ? std::nullopt : std::optional(digest_of_left_out(e));
}

} // namespace custos::host

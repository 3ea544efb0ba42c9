#include "actors/host/agent/attempt_policy.hpp"

#include "actors/host/keys/kept_key.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/gateway/unsure_answer.hpp"
#include "messages/protocol/host/services.hpp"

#include <algorithm>

namespace custos::host {

namespace {

constexpr std::uint32_t soon_s = 1;

} // namespace

attempt_policy::consequence attempt_policy::failed(const error& e, std::uint8_t jitter) {
  ++failures_;
  consequence out;
  const bool old_certificate = e.check == checks::ak_certificate;
  const bool refused = e.code == errc::attestation_failed || old_certificate;
  const bool soon = refused && (e.retryable || old_certificate) && soon_ < soon_attempts_max;
  soon_ += soon ? 1 : 0;
  out.forget_enrolment = old_certificate || e.check == checks::ek_not_trusted;
  out.drop_token = refused && !(soon && e.retryable);
  // The verifier agrees with the gate, so the next token gets its immediate retry again.
  if (out.drop_token)
    gate_refusals_ = 0;
  out.wait_s = soon ? soon_s : back_off_s(failures_, jitter);
  if (e.retry_after_s)
    out.wait_s = std::max(out.wait_s, std::min(*e.retry_after_s, retry_after_s_max));
  return out;
}

std::uint32_t attempt_policy::refused_by_gate(std::uint8_t jitter) {
  const auto wait = gate_refusals_ == 0 ? 0 : back_off_s(gate_refusals_, jitter);
  ++gate_refusals_;
  return wait;
}

bool wants_new_token(const error& e) {
  if (e.code == errc::token_invalid || e.code == errc::unauthenticated)
    return true;
  return e.code == errc::forbidden && about_check(e.check).concerns == concern::gate;
}

bool is_worth_repeating(const error& e) {
  return wants_new_token(e) && (e.code != errc::forbidden || e.check != checks::gate_host);
}

error error_without_token(const host_status& status, std::optional<error> refusal) {
  if (refusal) {
    if (status.error.empty() || status.error == refusal->message)
      return *std::move(refusal);
    refusal->message += ". The new attestation failed: " + status.error;
    return with_received_cause(*std::move(refusal), status.cause);
  }
  auto e = make_error(errc::unavailable,
                      "the host is not attested: " +
                          (status.error.empty() ? "no attempt has ended yet" : status.error));
  e.retryable = status.retryable;
  e.check = status.check;
  e.pcr = status.pcr;
  e.event = status.event;
  return with_received_cause(std::move(e), status.cause);
}

bool has_seen_evidence(const http::response& answer) {
  return answer.status >= 400 && http::error_of(answer).check == "ticket-replayed";
}

bool is_of_one_node(const http::response& answer) {
  if (gateway::is_unsure(answer))
    return true;
  if (answer.status < 400)
    return false;
  if (answer.status >= 500)
    return true;
  const auto e = http::error_of(answer);
  return e.code == errc::token_invalid || about_check(e.check).concerns == concern::credential ||
         depends_on_clock(e) || has_seen_evidence(answer);
}

} // namespace custos::host

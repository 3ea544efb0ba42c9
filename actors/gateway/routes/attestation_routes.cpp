// Routes of the node API with which hosts attest, and the keys that tokens are signed with.

#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/configuration_wire.hpp"
#include "adapters/json/json.hpp"
#include "messages/protocol/gateway/wire.hpp"
#include "messages/protocol/software/documents.hpp"

namespace custos::gateway {

namespace {

result<token_key_request> token_key_request_of(std::string_view text) {
  constexpr std::int64_t time_max = INT64_MAX / 4; // two of them still add up
  CUSTOS_TRY(auto body, json::parse_object(text, admin_body_bytes_max));
  token_key_request out;
  CUSTOS_TRY(auto algorithm, body.optional_string("algorithm", 16));
  if (algorithm)
    out.algorithm = *std::move(algorithm);
  CUSTOS_TRY(out.signs_from, body.optional_integer("signs_from", 0, time_max));
  CUSTOS_TRY(out.signs_for_s, body.optional_integer("signs_for_s", 0, time_max));
  CUSTOS_TRY(out.verifies_for_s, body.optional_integer("verifies_for_s", 0, time_max));
  CUSTOS_CHECK(body.finish());
  return out;
}

async<http::response> create_token_key(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto wanted, token_key_request_of(r.request.body));
  r.records_itself();
  const auto made = co_await ports.call<config_document>(wanted);
  ports.audit(record_of(r, "attestation.make_token_key", made ? made->name : "").ended(made));
  if (!made)
    co_return made.failure();
  co_return json_answer(object_of(object_kind::token_key, *made), 201);
}

void tell_check(const error& why, audit_record& record) {
  record.detail = why.check + ": " + why.message;
}

void tell_verdict(const result<attestation_granted>& granted, audit_record& record) {
  if (!granted)
    return tell_check(granted.failure(), record);
  record.actor = std::exchange(record.object, granted->image);
  if (!granted->host.empty())
    record.actor = granted->host;
  record.detail = granted->image_version;
  if (const auto& software = granted->software;
      software && software->state != software_states::packaged)
    record.detail += "; the host " + protocol::software_in_words(*software);
  record.announces_boot = granted->next_boot.has_value();
  if (const auto& next = granted->next_boot)
    record.detail +=
        (next->accepted ? "; next boot accepted: " : "; next boot not accepted: ") + next->detail;
  if (granted->token.empty()) // a part of a long IMA log was judged
    record.outcome = "ima-part";
}

} // namespace

void node_api::add_attestation_routes() {
  add_service("POST", "/attestation/v1/challenges",
              "Returns a nonce, and a ticket that proves its origin",
              [this](const routed_request&, const http::responder& respond) {
                return ask(make_challenge{}, answer_with<challenge>(respond, encode_challenge));
              });
  // Only evidence that holds proves a name: until then, a host is what was asked about. Only the
  // TPM can use a certified attestation key, so that asking for one proves nothing.
  add_service("POST", "/attestation/v1/attestation-keys",
              "Certifies an attestation key to the TPM that holds it and the endorsement key",
              [this](const routed_request& r, const http::responder& respond) -> result<void> {
                CUSTOS_TRY(auto request, decode_attestation_key_request(r.request.body));
                auto about = record_of(r, "attest.key", request.host);
                return ask(std::move(request),
                           on_record<attestation_key_issued>(
                               std::move(about), respond, encode_attestation_key_issued,
                               [](const auto& issued, audit_record& record) {
                                 if (!issued)
                                   tell_check(issued.failure(), record);
                               }));
              });
  add_service("POST", "/attestation/v1/tokens", "Appraises evidence and returns a token",
              [this](const routed_request& r, const http::responder& respond) -> result<void> {
                CUSTOS_TRY(auto request, decode_evidence(r.request.body));
                auto about = record_of(r, "attest.token", request.host);
                return ask(std::move(request), on_record<attestation_granted>(
                                                   std::move(about), respond,
                                                   encode_attestation_granted, tell_verdict));
              });
  // That the node needs a longer form of the evidence is no verdict, and goes on no record.
  const auto short_form = [this](auto decode) {
    return [this, decode](const routed_request& r, const http::responder& respond) -> result<void> {
      CUSTOS_TRY(auto request, decode(r.request.body));
      auto judged =
          on_record<attestation_granted>(record_of(r, "attest.token", request.rest.host), respond,
                                         encode_attestation_granted, tell_verdict);
      callback<attestation_granted> done =
          [respond, judged = std::move(judged)](result<attestation_granted> granted) {
            if (!granted && granted.failure().code == errc::not_found)
              return respond(http::problem(granted.failure()));
            judged(std::move(granted));
          };
      return ask(std::move(request), std::move(done));
    };
  };
  add_service(
      "POST", "/attestation/v1/tokens/by-digest",
      "Appraises evidence that has only a digest of its boot log; returns 404 if the log is needed",
      short_form(decode_evidence_by_digest));
  add_service("POST", "/attestation/v1/tokens/renewals",
              "Renews a token for a new quote; returns 404 if the full evidence is needed",
              short_form(decode_renewal));
}

void node_api::add_token_key_routes() {
  add_async("POST", "/attestation/v1/admin/token-keys", access::administrator,
            "Creates a key for signing tokens, which the caller then stores as token-keys/{kid}",
            create_token_key);
}

} // namespace custos::gateway

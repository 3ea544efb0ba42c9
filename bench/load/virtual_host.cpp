#include "bench/load/virtual_host.hpp"

#include "actors/attestation/verifier/ticket.hpp"
#include "adapters/jose/jose.hpp"
#include "bench/load/boot_record.hpp"
#include "messages/protocol/attestation/ak_certificate.hpp"
#include "messages/protocol/attestation/quote_binding.hpp"
#include "messages/protocol/gateway/wire.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <cassert>
#include <utility>

namespace custos::load {

namespace {

/// A real host attests no faster than its TPM signs, and the clock goes on meanwhile.
constexpr std::uint64_t quote_ms = 100;
/// Since its reset, when a host first attests.
constexpr std::uint64_t start_ms = 20'000;

/// Nothing in it needs an escape in JSON (RFC 8259, 7). The service's tickets are base64url.
bool is_plain(std::string_view text) {
  return std::none_of(text.begin(), text.end(),
                      [](char c) { return c < ' ' || c > '~' || c == '"' || c == '\\'; });
}

} // namespace

result<virtual_host> virtual_host::of(host_identity identity,
                                      std::shared_ptr<const boot_record> booted,
                                      std::uint32_t boots) {
  if (identity.transport_key.type() != crypto::key_type::p256)
    return make_error(errc::invalid_argument, "transport key: expected a P-256 key");
  virtual_host out(std::move(identity), std::move(booted));
  CUSTOS_TRY(out.thumbprint_, jose::thumbprint_digest(out.identity_.transport_key));
  out.clock_ = {start_ms, boots + 1, 0};
  const auto name = boost::json::serialize(boost::json::string(out.name()));
  out.to_ticket_ = R"({"host":)" + name + R"(,"ticket":")";
  out.to_end_ = R"(,"transport_key":)" +
                boost::json::serialize(jose::jwk_of(out.identity_.transport_key, "", "")) + "}";
  return out;
}

void virtual_host::set_enrolment(ak_enrolment e) {
  enrolment_ = std::move(e);
  certificate_member_ =
      R"("ak_certificate":")" + crypto::base64url(enrolment_.certificate) + R"(",)";
  renewal_end_ = R"("ak_certificate_sha256":")" +
                 crypto::hex(crypto::sha256(enrolment_.certificate)) + R"("})";
}

result<std::string> virtual_host::enrolment_request() const {
  attestation_key_request r;
  r.host = name();
  CUSTOS_TRY(r.ek_public, identity_.tpm.ek_public());
  CUSTOS_TRY(r.ak_public, identity_.tpm.ak_public());
  r.ek_certificate = identity_.ek_certificate;
  return gateway::encode_attestation_key_request(r);
}

result<void> virtual_host::take_enrolment(std::string_view answer) {
  CUSTOS_TRY(const auto issued, gateway::decode_attestation_key_issued(answer));
  CUSTOS_TRY(const auto secret,
             identity_.tpm.activate(issued.credential_blob, issued.encrypted_secret));
  CUSTOS_TRY(auto der, attestation::decrypt_ak_certificate(secret, issued.encrypted_certificate));
  CUSTOS_TRY(const auto certificate, crypto::certificate_from_der(der));
  set_enrolment({std::move(der), certificate.not_after()});
  return {};
}

result<std::string> virtual_host::quote(std::string_view challenge_answer) {
  if (!enrolled())
    return make_error(errc::invalid_argument, name() + " is not enrolled yet: it has no evidence");
  CUSTOS_TRY(const auto given, gateway::decode_challenge(challenge_answer));
  if (!is_plain(given.ticket))
    return field_error(errc::malformed, "/ticket", "expected base64url");
  clock_.milliseconds += quote_ms;
  const auto binding = attestation::quote_binding(given.nonce, thumbprint_);
  CUSTOS_TRY(const auto q,
             identity_.tpm.quote(binding, clock_, booted_->selection(), booted_->digest()));
  constexpr std::string_view to_quote = R"(","quote":")";
  constexpr std::string_view to_signature = R"(","signature":")";
  constexpr std::string_view to_rest = R"(",)";
  std::string out;
  out.reserve(to_ticket_.size() + given.ticket.size() + to_quote.size() +
              2 * (q.attest.size() + q.signature.size()) + to_signature.size() + to_rest.size());
  out.append(to_ticket_).append(given.ticket).append(to_quote);
  crypto::append_base64url(out, q.attest);
  out.append(to_signature);
  crypto::append_base64url(out, q.signature);
  return out.append(to_rest);
}

std::optional<std::string> virtual_host::renewal(const std::string& quoted) const {
  if (!announcement_.empty())
    return std::nullopt;
  return quoted + renewal_end_;
}

std::optional<std::string> virtual_host::evidence_by_digest(const std::string& quoted) const {
  if (!announcement_.empty())
    return std::nullopt;
  return quoted + booted_->software_members(software_receipt_) + certificate_member_ +
         booted_->json_by_digest() + to_end_;
}

std::string virtual_host::evidence(const std::string& quoted) {
  std::string out;
  out.reserve(quoted.size() + certificate_member_.size() + booted_->json().size() + to_end_.size());
  out.append(quoted).append(booted_->software_members(software_receipt_));
  out.append(certificate_member_).append(booted_->json()).append(to_end_);
  if (!announcement_.empty()) {
    out.pop_back();
    out.append(R"(,"next_boot":)").append(std::exchange(announcement_, {})).append("}");
  }
  return out;
}

result<void> virtual_host::take_token(std::string_view answer) {
  CUSTOS_TRY(auto granted, gateway::decode_attestation_granted(answer));
  if (granted.next_boot && !granted.next_boot->accepted)
    return make_error(errc::forbidden, "the next boot: " + granted.next_boot->detail);
  if (granted.software && granted.software->state != software_states::packaged)
    return make_error(errc::forbidden, "the software is " + granted.software->state);
  if (!granted.software_receipt.empty())
    software_receipt_ = std::move(granted.software_receipt);
  token_ = std::move(granted.token);
  token_expires_ = granted.expires;
  return {};
}

void virtual_host::forget_token() {
  token_.clear();
  token_expires_ = 0;
}

void virtual_host::update(std::shared_ptr<const boot_record> next, std::string announcement) {
  next_ = std::move(next);
  announcement_ = std::move(announcement);
}

void virtual_host::reboot() {
  if (next_)
    booted_ = std::exchange(next_, nullptr);
  clock_ = {start_ms, clock_.reset_count + 1, 0};
  software_receipt_.clear();
  forget_token();
}

} // namespace custos::load

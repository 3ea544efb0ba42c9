#include "messages/checks.hpp"

#include <array>

namespace custos {

namespace {

enum refusal_duration : std::uint8_t { passing, lasting };

struct check_row {
  std::string_view name;
  concern concerns = concern::other;
  refusal_duration duration = lasting;
  check_remedy remedy = check_remedy::none;

  [[nodiscard]] check_traits traits() const { return {concerns, duration == lasting, remedy}; }
};

/// tests/unit/errors_test.py fails if the product makes a check that is missing here.
constexpr auto check_table = std::to_array<check_row>({
    {checks::base_image, concern::boot, lasting, check_remedy::approve_boot},
    {checks::event_log_malformed, concern::boot, lasting},
    {checks::event_log_replay, concern::boot, lasting},

    {checks::ek_not_trusted, concern::identity, lasting, check_remedy::trust_tpm},
    {checks::host_binding, concern::identity, lasting, check_remedy::replace_tpm},
    {checks::host_not_admitted, concern::identity, lasting, check_remedy::admit_host},

    {"ak-denied", concern::exclusion, lasting, check_remedy::lift_denial},
    {"ek-denied", concern::exclusion, lasting, check_remedy::lift_denial},
    {checks::host_quarantined, concern::exclusion, lasting},

    {"attestation-key", concern::evidence, lasting},
    {checks::clock, concern::evidence, lasting},
    {"endorsement-key", concern::evidence, lasting},
    {checks::event_data, concern::evidence, lasting},
    {"event-log-size", concern::evidence, lasting},
    {checks::evidence_size, concern::evidence, lasting},
    {checks::ima_log, concern::evidence, lasting},
    {"os-log-malformed", concern::evidence, lasting},
    {"pcr-bank", concern::evidence, lasting},
    {checks::pcr_digest, concern::evidence, lasting},
    {checks::pcr_policy, concern::evidence, lasting},
    {"pcr-selection", concern::evidence, lasting},
    {"quote-binding", concern::evidence, lasting},
    {"quote-magic", concern::evidence, lasting},
    {checks::quote_malformed, concern::evidence, lasting},
    {"quote-signature", concern::evidence, lasting},
    {"quote-type", concern::evidence, lasting},
    {checks::secure_boot, concern::evidence, lasting},
    {"separator", concern::evidence, lasting},
    {"ticket-replayed", concern::evidence, passing},

    {checks::ak_certificate, concern::credential, passing},
    {checks::ticket_expired, concern::credential, passing},
    {"ticket-invalid", concern::credential, passing},

    {"gate-binding", concern::gate, passing},
    {"gate-boot", concern::gate, passing},
    {checks::gate_host, concern::gate, lasting},
    {"gate-image", concern::gate, passing},
    {"gate-rate", concern::gate, passing},
    {checks::gate_recent, concern::gate, passing},
    {"gate-request", concern::gate, lasting},
    {"gate-token", concern::gate, passing},

    {checks::gate_access, concern::access_rule, lasting, check_remedy::widen_rule},
    {"gate-machine", concern::access_rule, lasting},
    {checks::gate_phase, concern::access_rule, lasting},
    {checks::gate_software, concern::access_rule, lasting},

    {"encryption-key", concern::key, lasting},
    {"key-not-activated", concern::key, lasting},
    {checks::key_not_reported, concern::key, lasting},
    {"key-owner", concern::key, lasting},
    {checks::key_revoked, concern::key, lasting},
    {"key-unusable", concern::key, lasting},
    {checks::package_refused, concern::key, lasting},
    {"primary-key-not-backed-up", concern::key, lasting},
    {"primary-key-state", concern::key, lasting},
    {"primary-key-unknown", concern::key, lasting},

    {"jwe-algorithm", concern::token, lasting},
    {"jwe-decryption", concern::token, lasting},
    {"jwe-ephemeral-key", concern::token, lasting},
    {"jwe-form", concern::token, lasting},
    {"jwe-header", concern::token, lasting},
    {"jwe-size", concern::token, lasting},
    {"jws-algorithm", concern::token, lasting},
    {"jws-critical", concern::token, lasting},
    {"jws-detached", concern::token, lasting},
    {"jws-form", concern::token, lasting},
    {"jws-header", concern::token, lasting},
    {"jws-kid", concern::token, lasting},
    {"jws-signature", concern::token, lasting},
    {"jws-size", concern::token, lasting},
    {"jws-type", concern::token, lasting},
    {"login-audience", concern::token, lasting},
    {"token-audience", concern::token, lasting},
    {"token-binding", concern::token, lasting},
    {"token-claims", concern::token, lasting},
    {"token-expired", concern::token, lasting},
    {"token-issuer", concern::token, lasting},
    {"token-not-yet", concern::token, lasting},
    {"token-subject", concern::token, lasting},
    {"token-type", concern::token, lasting},

    {checks::cluster_behind, concern::node, passing},
    {checks::cluster_identity_clash, concern::node, passing},
    {"cluster-joining", concern::node, passing},
    {"cluster-leaving", concern::node, passing},
    {"cluster-no-quorum", concern::node, passing},
    {"cluster-out-of-service", concern::node, passing},
    {checks::cluster_outcome_unknown, concern::node, passing},
    {"log-refused", concern::node, lasting},
    {"services-disabled", concern::node, passing, check_remedy::enable_services},

    {checks::certificate_pin, concern::connection, lasting},
    {"client-not-trusted", concern::connection, lasting},
    {"closed-in-order", concern::connection, lasting},
    {"server-not-trusted", concern::connection, lasting},
    {"link-certificate", concern::connection, lasting},
    {"link-certificate-refused", concern::connection, lasting},
    {"link-duplicate", concern::connection, lasting},
    {"link-handshake", concern::connection, lasting},
    {"link-identity-in-use", concern::connection, lasting},
    {"link-name-differs", concern::connection, lasting},
    {"link-not-a-member", concern::connection, lasting},
    {"link-other-cluster", concern::connection, lasting},
    {"link-ourselves", concern::connection, lasting},
    {"link-protocol", concern::connection, lasting},
    {"link-refused", concern::connection, lasting},
    {"link-stopping", concern::connection, lasting},
    {"link-untrusted", concern::connection, lasting},
    {"link-version", concern::connection, lasting},

    {checks::kmip_authentication_not_successful, concern::key_server, lasting},
    {checks::kmip_permission_denied, concern::key_server, lasting},

    {"cancelled", concern::other, lasting},
    {"data-format", concern::other, lasting},
    {"differs", concern::other, lasting},
    {"header-full", concern::other, lasting},
    {"host-clone", concern::other, lasting},
    {"host-identity", concern::other, lasting},
    {"image-signature", concern::other, lasting},
    {"not-yet", concern::other, lasting},
    {"refused", concern::other, lasting},
    {"services-revision", concern::other, lasting},
    {"unconfirmed", concern::other, lasting},
    {"usage", concern::other, lasting},
});

/// These apply to the other names with the same beginning.
constexpr auto check_families = std::to_array<check_row>({
    {"cluster-", concern::node, passing},
    {"gate-", concern::gate, lasting},
    {"kmip-", concern::key_server, lasting},
    {"ticket-", concern::evidence, passing},
});

} // namespace

check_traits about_check(std::string_view name) {
  if (name.empty())
    return {.is_lasting = false};
  for (const auto& row : check_table)
    if (row.name == name)
      return row.traits();
  for (const auto& family : check_families)
    if (name.starts_with(family.name))
      return family.traits();
  return {};
}

} // namespace custos

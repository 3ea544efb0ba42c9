#pragma once
// The table of the checks that can refuse something: what each concerns, whether its refusal lasts,
// and what remedies it.

#include <cstdint>
#include <string_view>

namespace custos {

/// The names of the checks that callers compare with. checks.cpp lists all checks.
struct checks {
  static constexpr std::string_view ak_certificate = "ak-certificate";
  static constexpr std::string_view base_image = "base-image";
  static constexpr std::string_view certificate_pin = "certificate-pin";
  static constexpr std::string_view clock = "clock";
  static constexpr std::string_view cluster_behind = "cluster-behind";
  static constexpr std::string_view cluster_identity_clash = "cluster-identity-clash";
  static constexpr std::string_view cluster_outcome_unknown = "cluster-outcome-unknown";
  static constexpr std::string_view ek_not_trusted = "ek-not-trusted";
  static constexpr std::string_view event_data = "event-data";
  static constexpr std::string_view event_log_malformed = "event-log-malformed";
  static constexpr std::string_view event_log_replay = "event-log-replay";
  static constexpr std::string_view evidence_size = "evidence-size";
  static constexpr std::string_view gate_access = "gate-access";
  static constexpr std::string_view gate_host = "gate-host";
  static constexpr std::string_view gate_phase = "gate-phase";
  static constexpr std::string_view gate_recent = "gate-recent";
  static constexpr std::string_view gate_software = "gate-software";
  static constexpr std::string_view package_refused = "package-refused";
  static constexpr std::string_view host_binding = "host-binding";
  static constexpr std::string_view host_not_admitted = "host-not-admitted";
  static constexpr std::string_view host_quarantined = "host-quarantined";
  static constexpr std::string_view ima_log = "ima-log";
  static constexpr std::string_view key_not_reported = "key-not-reported";
  static constexpr std::string_view key_revoked = "key-revoked";
  static constexpr std::string_view kmip_authentication_not_successful =
      "kmip-authentication-not-successful";
  static constexpr std::string_view kmip_permission_denied = "kmip-permission-denied";
  static constexpr std::string_view pcr_digest = "pcr-digest";
  static constexpr std::string_view pcr_policy = "pcr-policy";
  static constexpr std::string_view quote_malformed = "quote-malformed";
  static constexpr std::string_view secure_boot = "secure-boot";
  static constexpr std::string_view ticket_expired = "ticket-expired";
};

/// What a check examines.
enum class concern : std::uint8_t {
  boot,        ///< What a host has booted. An approval may help.
  identity,    ///< Whether the TPM is known as that host's. An approval may help.
  exclusion,   ///< Whether an administrator has shut out the host or its TPM.
  evidence,    ///< Anything else in a host's evidence.
  credential,  ///< A ticket or certificate from a node, which another node may accept.
  gate,        ///< The token or the call that asks for a key, apart from the provider's rules.
  access_rule, ///< A provider's rules, which a new token does not satisfy either.
  key,         ///< A key or its state.
  token,       ///< The form, signature or claims of a token.
  node,        ///< The state of a node or its cluster, and not the caller.
  connection,  ///< A TLS connection, or a link between nodes.
  key_server,  ///< The result reason of a key server.
  other,
};

/// What an administrator does so that a host passes a check.
enum class check_remedy : std::uint8_t {
  none,
  admit_host,
  approve_boot,
  enable_services,
  lift_denial,
  replace_tpm,
  trust_tpm,
  widen_rule,
};

struct check_traits {
  concern concerns = concern::other;
  /// False if a clock, the load or the state of a node decides, so that the refusal shows nothing
  /// about the host.
  bool is_lasting = true;
  check_remedy remedy = check_remedy::none;
};

/// Returns the traits of a check. An unknown name, which a later release may send, gets those of
/// its family, such as "cluster-", or else the defaults. An empty name is not lasting.
check_traits about_check(std::string_view name);

} // namespace custos

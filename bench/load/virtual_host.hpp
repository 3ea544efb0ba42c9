#pragma once
// A host as the trust authority sees it, without its connections: what it asks for, what it makes
// of the answers. Pure: no sockets, no clock. A host is used by one thread at a time.

#include "adapters/crypto/x509.hpp"
#include "bench/load/virtual_tpm.hpp"
#include "messages/error.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace custos::load {

/// What all hosts of a fleet booted, ready to be sent (boot_record.hpp).
class boot_record;

/// What a host keeps from run to run.
struct host_identity {
  std::string name;
  virtual_tpm tpm;
  bytes ek_certificate;            ///< DER
  crypto::certificate certificate; ///< of the transport key, self-signed
  crypto::key transport_key;       ///< P-256
};

/// What a cluster gave a host.
struct ak_enrolment {
  bytes certificate;          ///< of the attestation key, DER; empty: not enrolled
  std::int64_t not_after = 0; ///< unix seconds
};

class virtual_host {
public:
  /// `boots`: how often the host booted before; the new boot counts above it.
  static result<virtual_host> of(host_identity identity, std::shared_ptr<const boot_record> booted,
                                 std::uint32_t boots);

  [[nodiscard]] const std::string& name() const { return identity_.name; }
  /// What the host proves itself with in TLS; tokens are bound to the key, and keys come wrapped
  /// for it (host::open_released).
  [[nodiscard]] const crypto::certificate& certificate() const { return identity_.certificate; }
  [[nodiscard]] const crypto::key& transport_key() const { return identity_.transport_key; }

  /// Body of POST /attestation/v1/attestation-keys.
  [[nodiscard]] result<std::string> enrolment_request() const;
  /// Opens the answer as a TPM does and keeps the AK's certificate. Fails if the answer was not
  /// made for this host.
  result<void> take_enrolment(std::string_view answer);
  [[nodiscard]] bool enrolled() const { return !enrolment_.certificate.empty(); }
  void forget_enrolment() { set_enrolment({}); }

  /// What evidence begins with: a new quote over the challenge, which is the answer of POST
  /// /attestation/v1/challenges. The host is enrolled.
  [[nodiscard]] result<std::string> quote(std::string_view challenge_answer);
  /// Body of POST /attestation/v1/tokens.
  [[nodiscard]] std::string evidence(const std::string& quoted);
  /// Body of POST /attestation/v1/tokens/by-digest; nothing while a boot is to be announced.
  [[nodiscard]] std::optional<std::string> evidence_by_digest(const std::string& quoted) const;
  /// Body of POST /attestation/v1/tokens/renewals; nothing then, too.
  [[nodiscard]] std::optional<std::string> renewal(const std::string& quoted) const;
  result<void> take_token(std::string_view answer);
  /// JWS in compact form; empty: there is none.
  [[nodiscard]] std::string_view token() const { return token_; }
  [[nodiscard]] std::int64_t token_expires() const { return token_expires_; } ///< unix seconds
  void forget_token();

  /// The next evidence announces what the host boots from its next reboot on. take_token() then
  /// fails where the cluster does not accept it.
  void update(std::shared_ptr<const boot_record> next, std::string announcement);
  /// The TPM counts one more reset, its clock begins anew, and the token is gone.
  void reboot();

  [[nodiscard]] const ak_enrolment& enrolment() const { return enrolment_; }
  void set_enrolment(ak_enrolment e);

private:
  virtual_host(host_identity identity, std::shared_ptr<const boot_record> booted)
      : identity_(std::move(identity)), booted_(std::move(booted)) {}

  host_identity identity_;
  std::shared_ptr<const boot_record> booted_;
  std::shared_ptr<const boot_record> next_; ///< null: the same again
  std::string announcement_;                ///< JSON, until it was sent
  ak_enrolment enrolment_;
  bytes thumbprint_; ///< of the transport key, which quotes name
  // Evidence in JSON, but for what is new each time and what is the same for all hosts.
  std::string to_ticket_;          ///< up to the ticket
  std::string certificate_member_; ///< `ak_certificate`, with its comma
  std::string to_end_;             ///< from behind the event log to the end
  std::string renewal_end_;        ///< of a renewal, from behind the signature
  tpm_clock clock_;
  std::string token_;
  std::string software_receipt_;
  std::int64_t token_expires_ = 0;
};

} // namespace custos::load

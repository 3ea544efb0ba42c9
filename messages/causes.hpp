#pragma once
// The exact cause of an error and its facts, so that no caller searches the error's message.

#include "messages/error.hpp"
#include "messages/stated_cause.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace custos {

/// Add a cause only when a caller must act on it. Those that other programs need have a name in
/// causes.cpp.
enum class cause : std::uint16_t {
  none,
  missing_privilege,
  wrong_login,
  no_such_object,
  boot_already_accepted,
  firmware_withdrawn,      ///< The facts have the image.
  tpm_of_other_host,       ///< The facts have that host.
  tpm_of_quarantined_host, ///< Likewise, and that host is in quarantine.
  other_tpm,               ///< The host is bound to another TPM.
  denied,                  ///< A denial matches the TPM or its attestation key.
  quarantined,
  needs_endorsement_password,
  crl_overdue,         ///< No CRL revokes the TPM, but a current one is missing.
  certificate_dates,   ///< Only the dates of a TPM's certificates disagree with the node's clock.
  servers_unreachable, ///< The network works, and no node of the host runs.
  rolled_back,         ///< The TPM's state is older than one that was seen.
  cloned,              ///< Likewise, and the machine with the newer state has attested since.

  // These concern only the process that has found them, and are never sent.
  not_an_integer,
  handshake_failed, ///< An HTTPS server has ended the handshake. This is not a timeout.
  response_lost,    ///< The request was sent, so it may have had its effect.
  owners_refused,   ///< A coordinator or node does not support the owners of keys yet.
  key_not_listed,   ///< This copy of the list of accepted keys refuses a key. A newer one may not.
  connection_refused, ///< The machine has answered, but nothing listens on the port.
  no_route,           ///< The machine does not answer on its network.
  no_decision,        ///< The agent's refusal is no decision about the host or the key.
  url_refused,        ///< A coordinator does not accept a host's URL.
};

/// A fact that the cause does not have is empty. Facts may come from a host, so treat them as
/// untrusted text.
struct error_facts {
  std::string host = {};
  std::string image = {}; ///< As it is typed in a command.
};

/// Returns `e` with this cause and these facts in place of its own.
error caused_by(cause reason, error e, error_facts facts = {});

/// Returns an error with errc::not_found and cause::no_such_object. The field may be empty.
error no_such_object(std::string field, std::string message);

/// Returns the facts of an error, which are all empty if it has none.
const error_facts& facts_of(const error& e);

/// Returns the cause for a document, or nullopt if the error has none that is sent.
std::optional<stated_cause> stated_cause_of(const error& e);

/// Returns `e` with the cause that came with it. An unknown name gives cause::none. If the sender
/// stated no cause, it may run an earlier release, so the cause is derived from the message.
error with_received_cause(error e, const std::optional<stated_cause>& stated);

/// Returns the error that a verdict or a host's report describes. Its code is
/// errc::attestation_failed.
error received_refusal(std::string check, std::string message,
                       const std::optional<stated_cause>& stated);

} // namespace custos

#pragma once
// The parts of a node's reports on its services that the coordinator judges. messages/keys.hpp
// explains the members of a provider's report.

#include "messages/protocol/document.hpp"

namespace custos::protocol {

struct key_server_health {
  std::string server, health, detail;
  bool client_trust_server = false;
  bool server_trust_client = false;
};
BOOST_DESCRIBE_STRUCT(key_server_health, (),
                      (server, health, detail, client_trust_server, server_trust_client))

/// The answer to GET /keys/v1/admin/providers/{provider}/status.
struct provider_health {
  std::string provider, health, detail, primary_key_state;
  std::vector<key_server_health> servers;
  std::string client_certificate, rotation, mode_reason;
  std::optional<bool> rotation_awaits_backup; ///< Earlier releases do not send this.
};
BOOST_DESCRIBE_STRUCT(provider_health, (),
                      (provider, health, detail, primary_key_state, servers, client_certificate,
                       rotation, mode_reason, rotation_awaits_backup))

/// The answer to GET /attestation/v1/admin/status or GET /keys/v1/admin/status.
struct service_report {
  std::string health; ///< "ok", "warning", "error", or "none" while the cluster is disabled.
  std::vector<std::string> details;
  std::optional<std::int64_t> revision;
  std::string fingerprint;
  std::vector<provider_health> providers; ///< Only the key service has these.
};
BOOST_DESCRIBE_STRUCT(service_report, (), (health, details, revision, fingerprint, providers))

} // namespace custos::protocol

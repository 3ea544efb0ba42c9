#pragma once
// Finds the boot of a host that waits for a decision at this node, and what its approval would
// grant.

#include "actors/gateway/node_api.hpp"
#include "messages/protocol/approval_question.hpp"

namespace custos::gateway {

/// The boot that a host has announced, or else the one that it was refused for.
struct undecided_boot {
  std::optional<waiting_boot> announced = {};
  /// The approval of the running boot, or why there can be none. An announced boot has none.
  result<refused_boot> refused = make_error(errc::not_found, "the host has announced its boot");
  facts_ptr facts = {}; ///< The facts of the running boot. This is null if none is known to wait.
  /// The id under which the boot is or would be rejected. It is empty if none is known to wait.
  std::string rejection_id = {};
  std::vector<std::string> rejection_marks = {}; ///< As in rejected_boot.

  /// Returns the id with which a caller names this very boot, or an empty text.
  [[nodiscard]] std::string id() const;
};

/// Returns the host's undecided boot. Fails only if a service of this node does.
async<undecided_boot> find_undecided_boot(const node_ports& ports, std::string host);

/// Returns the stored boots of a host, or an object of revision 0 if there are none.
host_boots stored_boots_of(const config_snapshot& config, const std::string& host);

/// Serves GET /attestation/v1/hosts/{host}/approval with a protocol::node_question.
async<http::response> show_approval(const node_ports& ports, const routed_request& r);

} // namespace custos::gateway

#pragma once
// Hands the keys of one TPM to another, in the configuration of a trust authority cluster. The
// receiver gets the keys before the giver loses any, so an interrupted call loses nothing and can
// be repeated.

#include "actors/coordinator/keys/key_holders.hpp"
#include "actors/coordinator/servers/cluster_nodes.hpp"
#include "messages/key_owner.hpp"

#include <optional>
#include <string>
#include <vector>

namespace custos::coordinator {

/// Returns false if some node of the cluster is too old for keys to have owners.
async<bool> supports_owners(cluster_nodes nodes);

/// Returns the TPM that a host is bound to, or nullopt if the host is not bound.
async<std::optional<owner_id>> bound_tpm(cluster_nodes nodes, std::string host);

/// Returns the name of another binding or quarantine with one of these keys, or an empty text.
async<std::string> other_with_keys(cluster_nodes nodes, std::string kind, std::string host,
                                   std::vector<std::string> keys);

struct planned_handover {
  protocol::config_writes writes;
  std::vector<std::string> owners; ///< The owners of the keys that it covers.
};

/// Plans to let `to` open the keys that `from` can open now. If both are the same
/// TPM, it regains only the generation that `from` names.
async<planned_handover> plan_handover(cluster_nodes nodes, key_giver from, owner_id to,
                                      handover_kind kind);

/// Plans to reverse all hand-overs from `from` to `to`.
async<planned_handover> plan_taking_back(cluster_nodes nodes, owner_id from, owner_id to);

} // namespace custos::coordinator

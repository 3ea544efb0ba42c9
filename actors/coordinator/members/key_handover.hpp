#pragma once
// Hands the keys of one TPM to another, in the configuration of a trust authority cluster. The
// receiver gets the keys before the giver loses any, so an interrupted call loses nothing and can
// be repeated.

#include "actors/coordinator/documents/key_holders.hpp"
#include "actors/coordinator/members/cluster_nodes.hpp"
#include "messages/key_owner.hpp"

#include <optional>
#include <string>
#include <vector>

namespace custos::coordinator {

/// Returns false if some node of the cluster is too old for keys to have owners.
async<bool> supports_owners(cluster_nodes nodes);

/// Returns the TPM that a host is bound to, or nullopt if the host is not bound.
async<std::optional<owner_id>> bound_tpm(cluster_nodes nodes, std::string host);

/// Returns the host that is bound to this TPM. The result is empty if there is none.
async<std::string> host_with_tpm(cluster_nodes nodes, owner_id tpm);

/// Lets `to` open the keys that `from` can open now, and returns their owners. If both are the same
/// TPM, it regains only the generation that `from` names.
async<std::vector<std::string>> hand_over_keys(cluster_nodes nodes, key_giver from, owner_id to,
                                               handover_kind kind);

/// Reverses all hand-overs from `from` to `to`, and returns the owners that they covered.
async<std::vector<std::string>> take_keys_back(cluster_nodes nodes, owner_id from, owner_id to);

} // namespace custos::coordinator

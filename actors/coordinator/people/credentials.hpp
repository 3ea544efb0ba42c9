#pragma once
// The calls to nodes with which a coordinator withdraws client certificates.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Makes the nodes refuse every certificate that has been issued for this name. Returns false if
/// they cannot, because one of them runs an earlier release. Fails if they accept no change.
async<bool> withdraw_name(const rooms& in, const cluster_nodes& nodes, const std::string& name);

/// Returns what has been withdrawn from the name that the coordinators share.
withdrawal coordinator_withdrawal(const rooms& in);
/// Makes the nodes of every trust authority refuse the keys that are withdrawn from this name here.
/// Fails if one of them cannot.
async<> send_withdrawn_keys(const rooms& in, std::string name);

/// Returns a warning for each node that may still accept `whom`, because it lacks the last change.
later<std::vector<std::string>> nodes_that_may_accept(const rooms& in, std::string whom);

/// Returns why the nodes have failed, for a call that has changed something at the coordinator. A
/// cluster without a majority would itself say that nothing was changed.
std::string reason_of_nodes(const error& failure);

/// Sends the withdrawn keys of this name to the nodes. Returns warnings about nodes that may still
/// accept `what`.
later<std::vector<std::string>> send_withdrawal(const rooms& in, std::string name,
                                                std::string what);
/// Records the withdrawal, and sends it to the nodes. Returns warnings about nodes that lack it.
async<std::vector<std::string>> withdraw_everywhere(const rooms& in, withdrawal ended,
                                                    std::string what);

} // namespace custos::coordinator

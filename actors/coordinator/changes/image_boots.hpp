#pragma once
// Handles the boots of single hosts when their image changes.

#include "actors/coordinator/changes/change_steps.hpp"
#include "actors/coordinator/servers/cluster_nodes.hpp"
#include "messages/protocol/host_documents.hpp"

namespace custos::coordinator {

/// Returns the steps with which the nodes withdraw the approvals of an image that is deleted.
async<std::vector<change_step>> approvals_lost_with(const cluster_nodes& nodes, std::string image);

/// Withdraws one boot of a host, through the guard.
async<> withdraw_boot(const cluster_nodes& nodes, std::string host, std::string id);

/// Returns the id of the announced boot that the host has not run, or an empty text. Only the
/// newest can be one, because a node keeps an older one only if the host was running it.
std::string pending_boot_in(const protocol::host_entry& record,
                            const std::vector<std::string>& images);

/// Returns false for a host that another check, such as IMA, has refused. It may run any boot.
bool shows_running_boot(const std::optional<host_verdict>& verdict);

/// Withdraws the image's announced boots that have not run, and warns of each that remains.
later<void> withdraw_announcements(const cluster_nodes& nodes, std::string image);

} // namespace custos::coordinator

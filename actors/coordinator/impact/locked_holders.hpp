#pragma once
// Lets the nodes judge the keys that hosts report. After a restore, the register lacks the keys
// that were made since the backup, and the restored rules may refuse them.

#include "actors/coordinator/impact/node_effects.hpp"
#include "messages/protocol/overview.hpp"

namespace custos::coordinator {

struct locked_holders {
  std::map<std::string, protocol::host_sample> by_provider;
  node_effects failures; ///< The calls that were not answered.
};

/// Asks the node with each host's newest verdict about that host's keys, and adds the answers to
/// `to`. `statuses` is as from statuses_of(), and `verdicts` must come from these nodes.
later<void> find_locked_holders(const cluster_nodes& nodes, const standing_list& verdicts,
                                const boost::json::object& statuses, locked_holders& to);

/// Sets `held_keys_locked`, and adds the failures to `locked_out_unknown`.
void add_locked_holders(protocol::authority_overview& to, const locked_holders& from);

} // namespace custos::coordinator

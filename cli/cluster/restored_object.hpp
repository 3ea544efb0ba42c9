#pragma once
// Writes one object of a backup into a running cluster.

#include "cli/session.hpp"
#include "messages/config_commands.hpp"

#include <map>

namespace custos::cli {

struct object_address {
  object_kind kind = object_kind::tpm_ca;
  std::string name;
};

/// Keeps what the cluster has made since the backup, and writes through the guard if a coordinator
/// manages the node. Returns the node's answer to a write. It is repeated if another change comes
/// between. `tpms` has the backup's endorsement key for each host that the object lists.
result<boost::json::value> write_restored_object(session& s, const std::string& node,
                                                 const object_address& address,
                                                 const boost::json::object& saved,
                                                 const std::map<std::string, std::string>& tpms);

} // namespace custos::cli

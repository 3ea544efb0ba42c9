#pragma once
// Tells a repeated removal from a mistyped name, by the audit records. A script must not take the
// latter for success, because the server that it meant still has its keys.

#include "cli/session.hpp"

#include <string>

namespace custos::cli {

/// Returns whether the log of the node at `url` shows that it has removed the node `name`.
result<bool> has_removed_node(session& s, const std::string& url, const std::string& name);

/// Returns whether the active coordinator's log shows that it has removed the coordinator `name`.
result<bool> has_removed_coordinator(session& s, const std::string& name);

} // namespace custos::cli

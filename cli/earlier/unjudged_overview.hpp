#pragma once
// A coordinator of an earlier release sends an overview without findings.

#include "cli/session.hpp"
#include "messages/protocol/overview.hpp"

namespace custos::cli {

/// Adds the facts that such a coordinator has only under other routes. Fails if it does not list
/// its group.
result<void> complete_earlier_overview(session& s, protocol::overview& site);

} // namespace custos::cli

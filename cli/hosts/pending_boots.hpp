#pragma once
// Ends the announcements that hosts made under an update rule which has been removed. A single node
// cannot do this, because it does not know what a host that attests to another node is running.

#include "cli/session.hpp"

#include <string>
#include <vector>

namespace custos::cli {

/// Withdraws each host's newest announced boot if it belongs to one of `images` (object names) and
/// the host is not running it, and names those hosts. A boot that may be running is kept, with a
/// warning. Fails if the verdicts cannot be read or a node does not answer; then nothing is
/// withdrawn.
result<void> withdraw_pending_boots(session& s, const std::vector<std::string>& images);

} // namespace custos::cli

#pragma once
// custos host approve --withdraw: ends the boots that are accepted for one host alone.

#include "cli/session.hpp"

#include <string>

namespace custos::cli {

/// Withdraws all of them, because what the host announced while it ran an approved boot rests on
/// that approval. It needs consent first, unless there are none. Fails for an unknown host.
result<void> withdraw_boots(session& s, const std::string& host);

} // namespace custos::cli

#pragma once
// The part of `custos host approve` for virtual machines that have returned to a snapshot.

#include "cli/session.hpp"

namespace custos::cli {

struct rollback_consent {
  bool yes = false;
  bool for_clone = false; ///< With `yes`, a script also approves a host that runs twice.
  bool dry_run = false;
};

/// Approves the host's return to a snapshot, if that is why it is refused, and returns the answer.
/// Returns nullopt if it is not refused for that. Fails without consent.
result<std::optional<boost::json::object>>
approve_if_rolled_back(session& s, const std::string& host, const rollback_consent& consent);

} // namespace custos::cli

#pragma once
// Finds in the audit logs what a person has made or downloaded that still gives access after their
// removal.

#include "cli/session.hpp"

namespace custos::cli {

/// Returns a warning for each such thing, and one if the logs cannot all be read. The coordinator
/// itself names the keys that the person has made.
std::vector<std::string> outliving_access(session& s, const std::string& name);

/// Returns the same, and a warning for each accepted key that the person has made. The coordinator
/// names those itself only when an administrator is removed.
std::vector<std::string> outliving_access_and_keys(session& s, const std::string& name);

} // namespace custos::cli

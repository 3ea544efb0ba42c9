#pragma once
// Confirms that a backup holds the primary keys of a native provider.

#include "cli/session.hpp"
#include "cluster/backup/content.hpp"

#include <string>
#include <vector>

namespace custos::cli {

/// Verifies the provider's keys in the backup, lets the cluster use those that it still has, and
/// returns their ids. Fails if there is none. `file` names the backup in errors.
result<std::vector<std::string>> confirm_native_keys(session& s, const std::string& name,
                                                     const backup::cluster_content& content,
                                                     const std::string& file);

} // namespace custos::cli

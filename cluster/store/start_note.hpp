#pragma once
// A record that an offline command leaves for the node's audit log. Only the node can sign that
// log.

#include "messages/error.hpp"

#include <filesystem>
#include <functional>

namespace custos::cluster {

/// Stores the note. It counts only if the node then belongs to this cluster.
result<void> leave_start_note(const std::filesystem::path& data_dir, const std::string& cluster_id,
                              const std::string& action, const std::string& detail);

/// Passes the action and the detail of a note for this cluster to `record`, and deletes the note
/// unless that fails. It succeeds if there is none.
result<void> take_start_note(const std::filesystem::path& data_dir, const std::string& cluster_id,
                             const std::function<result<void>(std::string, std::string)>& record);

} // namespace custos::cluster

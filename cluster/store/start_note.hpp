#pragma once
// A record that an offline command leaves for the node's audit log. Only the node can sign that
// log.

#include "messages/error.hpp"

#include <filesystem>
#include <functional>
#include <vector>

namespace custos::cluster {

struct start_record {
  std::string action;
  std::string object; ///< If this is empty, the record is about the node.
  std::string detail;
};

/// Stores the note, whose record `further` ones follow. It counts only if the node then belongs to
/// this cluster.
result<void> leave_start_note(const std::filesystem::path& data_dir, const std::string& cluster_id,
                              const std::string& action, const std::string& detail,
                              const std::vector<start_record>& further = {});

/// Passes the records of a note for this cluster to `write`, and deletes the note unless that
/// fails. It succeeds if there is none.
result<void> take_start_note(const std::filesystem::path& data_dir, const std::string& cluster_id,
                             const std::function<result<void>(std::vector<start_record>)>& write);

} // namespace custos::cluster

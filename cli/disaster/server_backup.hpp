#pragma once
// One backup that a server makes by itself: it is stored, copied elsewhere, and reported.

#include "cli/disaster/backup_plan.hpp"

namespace custos::cli {

/// A series of backups, which are numbered and deleted together.
struct backup_series {
  std::string folder = server_backup_folder;
  bool is_of_changes = false; ///< These lie in the subfolder `changes`.
  std::uint32_t keep = 14;
};

/// Makes the backup, reports its outcome, and returns the names of its files. `options` are those
/// of as_local_coordinator(). It also fails if the files are stored, but were not copied.
result<boost::json::value> back_up_server(session& s, const global_options& options,
                                          const backup_plan& plan, const backup_series& series);

/// Returns the error of a backup that could not begin, after leaving it with the node.
error fail_before_night(error why);

} // namespace custos::cli

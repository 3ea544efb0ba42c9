#pragma once
// Finds the quarantines that are still open at the end of the audit records, and gives those that a
// restore has repeated their reasons and TPMs.

#include "cli/disaster/later_changes.hpp"
#include "cli/disaster/logged_tpms.hpp"

#include <map>

namespace custos::cli {

bool is_quarantine_object(const audit::logged_change& change);
bool begins_quarantine(const audit::logged_change& change);
/// Returns whether the record begins or ends a quarantine.
bool is_about_quarantine(const audit::logged_change& change);

/// Returns what each change is about. A host may have been renamed, so it is found by its TPM.
std::vector<std::string> subjects_of(const std::vector<audit::logged_change>& changes,
                                     const config_snapshot& config);

/// Marks the record that binds a forgotten name to the TPM that it has in `config` as the end of a
/// quarantine. An earlier removal, or the quarantine of another TPM, then spares that host.
void mark_reused_names(std::vector<audit::logged_change>& changes, const config_snapshot& config);

/// The recorded facts of a quarantine that has not ended.
struct open_quarantine {
  std::size_t decision = 0; ///< The index of the record with the reason.
  logged_tpms tpms;
};

/// Returns the open quarantines by subject. When a name is used again, a node moves the quarantine
/// of its former TPM to another name. Such a record becomes the last one of the host that has this
/// TPM in the backup, whatever has happened to the name since.
std::map<std::string, open_quarantine>
open_quarantines(const std::vector<audit::logged_change>& changes, const config_snapshot& config,
                 std::vector<std::string>& subjects, std::map<std::string, std::size_t>& last);

/// Adds the reason and the TPMs to a host's quarantine, and notes both for another restore. It does
/// nothing if the host has no quarantine, and fails if the state refuses the result.
result<void> complete_quarantine(cluster::config_state& state, const std::string& host,
                                 const audit::logged_change& decision, const logged_tpms& tpms,
                                 repeated_changes& out);

} // namespace custos::cli

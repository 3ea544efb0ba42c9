#pragma once
// Downloads one backup from a node or the coordinator into a file.

#include "cli/cluster/backup_files.hpp"
#include "cli/session.hpp"

#include <string>

namespace custos::cli {

struct backup_request {
  std::string node;
  bool from_coordinator = false;
  bool local = false;
  std::string out;
  std::string passphrase_file;
  std::string recipient;
  /// This takes the place of `passphrase_file` once that has been read, as a pipe can be only once.
  std::vector<backup::addressee> passphrases = {};
};

/// Writes the backup to `a.out` and returns its summary. It must be the first call of the session.
result<boost::json::object> create_backup(session& s, const backup_request& a);

inline constexpr const char* coordinator_backup_path = "/api/custos/v1/backup?with-principal=1";
inline constexpr const char* cluster_backup_path =
    "/cluster/v1/backup?with-register=1&with-key-list=1";

/// Where a backup comes from.
struct backup_source {
  std::string node; ///< If this is empty, the coordinator is backed up.
  std::string path;
  bool is_local = false;
  bool is_daily_coordinator = false; ///< The outcome of the night takes the place of its receipt.
  crypto::key also_for = {}; ///< The site's recovery key, if the server should seal for it too.
};
/// Downloads a backup, opens it, and writes it to a new file for these addressees. Returns its
/// content. It must be the first call of the session.
result<opened_backup> save_backup(session& s, const backup_source& from,
                                  const std::vector<backup::addressee>& to,
                                  const std::string& file);

/// Returns the error for a backup that nothing would open.
error no_way_to_open_backup();

/// Returns the addressees for a passphrase file. If the passphrase has blank space around it, the
/// same passphrase without that is among them.
result<std::vector<backup::addressee>> addressees_of_passphrase(const std::string& file);

} // namespace custos::cli

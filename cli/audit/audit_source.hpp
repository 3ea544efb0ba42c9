#pragma once
// Where `custos audit` reads: the logs of the whole site with their copies, one of them, or files.

#include "actors/audit/trail.hpp"
#include "cli/session.hpp"

#include <functional>
#include <string>
#include <vector>

namespace custos::cli {

struct audit_place {
  std::string node;       ///< https://host:port
  std::string directory;  ///< of files
  bool all_nodes = false; ///< of a trust authority cluster, through the coordinator
  bool site = false;      ///< All logs that the coordinator, or `node`, can reach.
  std::string log = {};   ///< One of those logs, by name.

  [[nodiscard]] bool uses_copies() const { return all_nodes || site || !log.empty(); }
};
/// Adds --node, --site and --log.
void add_site_options(CLI::App* command, audit_place& place);
/// Adds --directory as well.
void add_place_options(CLI::App* command, audit_place& place);

/// Selects the whole site if no place was named.
audit_place with_default(audit_place place);

/// One chain of records, page by page.
struct audit_source {
  std::string name; ///< of the log; empty if there is only one
  audit::page_reader read;
  std::vector<std::string> keepers = {}; ///< The nodes whose copies it reads.
  bool has_original = true;
  std::vector<audit::log_piece> other_copies = {}; ///< See audit::trail.
};

struct audit_sources {
  std::vector<audit_source> all; ///< They live as long as the session.
  std::vector<audit::trail_gap> gaps = {};
  /// The logs that are read only from copies, because a server of the site does not answer.
  std::vector<std::string> silent = {};

  /// Prints the gaps on standard error. Archived beginnings are left out unless they are wanted.
  void print_gaps(bool with_beginnings) const;
  /// Fails with errc::unavailable if a whole log or copy could not be read.
  [[nodiscard]] result<void> check_reachable() const;
  /// Also fails with errc::unavailable if a server is silent, and with errc::corrupted if a log is
  /// broken.
  [[nodiscard]] result<void> check_complete() const;
};
/// Returns the chains of the named place, or of the whole site if none is named.
result<audit_sources> sources_of(session& s, const audit_place& named);

/// Converts the value of an option such as --since to the time of a record. An empty one stays
/// empty.
result<std::string> record_time_of(const char* option, const std::string& given, std::int64_t now);

/// Every page from `query.after` on, until `use` says false or there is no more.
result<void> read_all(const audit_source& from, audit::record_query query,
                      const std::function<result<bool>(const std::string& line)>& use);

} // namespace custos::cli

#pragma once
// Where `custos audit` reads: the coordinator's log, a node's, those of all nodes, or files.

#include "actors/audit/reading.hpp"
#include "runtime/cli/session.hpp"

#include <functional>
#include <string>
#include <vector>

namespace custos::cli {

struct audit_place {
  std::string node;       ///< https://host:port
  std::string directory;  ///< of files
  bool all_nodes = false; ///< of a trust authority cluster, through the coordinator
};
/// --node and --directory.
void add_place_options(CLI::App* command, audit_place& place);

/// One log, page by page.
struct audit_source {
  std::string name; ///< of the node; empty if there is only one log
  std::function<result<audit::record_page>(const audit::record_query&)> read;
};
/// They live as long as the session.
result<std::vector<audit_source>> sources_of(session& s, const audit_place& place);

/// Every page from `query.after` on, until `use` says false or there is no more.
result<void> read_all(const audit_source& from, audit::record_query query,
                      const std::function<result<bool>(const std::string& line)>& use);

} // namespace custos::cli

#pragma once
// Finds the logs of a site, and their copies, by asking the servers that keep them.

#include "actors/audit/trail.hpp"
#include "actors/audit/verification.hpp"

#include <boost/json/fwd.hpp>
#include <optional>

namespace custos::audit {

/// A call to the audit API of a server.
struct log_request {
  std::string path; ///< "/records", "/copies"
  std::optional<record_query> query = {};

  [[nodiscard]] std::string path_and_query() const { return query ? path + text_of(*query) : path; }
};

/// A process with an audit log.
struct log_server {
  std::string name;
  std::function<result<std::string>(const log_request&)> get;
};

/// Reads the server's own log, or the copy below `copy_path`.
page_reader pages_of(const log_server& server, const std::string& copy_path = "");

struct search_rules {
  std::function<bool(const std::string& log)> is_wanted;
  /// Returns the reason to show for a server that has failed, or an error that ends the search.
  std::function<result<std::string>(const error&)> excuse;
};

/// The trails of the result call the servers' `get` functions.
result<site_trails> find_trails(const std::optional<log_server>& coordinator,
                                std::vector<log_server> nodes, const search_rules& rules);

boost::json::object json_of(const trail_gap& gap);

/// A standby serves no calls and sends no records, so only the copies of its log can be read.
trail_gap standby_gap(const std::string& coordinator);

/// Fails unless the node whose name the log has is also its signer. Without this check, the node
/// that keeps a copy could write and sign it by itself.
result<void> check_copy_signer(const std::string& log, const chain_summary& found);

} // namespace custos::audit

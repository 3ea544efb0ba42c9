#pragma once
// Serves the calls of the emergency commands without a coordinator, by running the coordinator's
// own handlers in this process. They call the nodes with the user's certificate, so each node
// checks the user's role and writes the user's name to its audit log. Nothing here grants access.
//
// Not thread-safe.

#include "adapters/http/http.hpp"
#include "cli/fallback/known_servers.hpp"

#include <memory>

namespace custos::cli {

class node_fallback {
public:
  /// Contacts the nodes and learns of their other members. A cluster without an id gets the name
  /// that its nodes report. Fails if no node accepts the caller, whose name a quarantine keeps.
  static result<std::unique_ptr<node_fallback>> open(std::shared_ptr<http::client> client,
                                                     std::vector<known_cluster> clusters,
                                                     std::chrono::milliseconds timeout,
                                                     std::string caller);
  virtual ~node_fallback() = default;

  /// Returns what a coordinator would answer, or its error. The call's URL is a path with its
  /// query. A change passes the same guard, but gets no number.
  virtual result<http::response> serve(http::call call) = 0;
};

} // namespace custos::cli

#pragma once
// Which node a host asks first. Pure.

#include "adapters/http/http.hpp"
#include "messages/host.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace custos::host {

struct service_node {
  std::string url; ///< "https://host:port"
  /// The client of the configuration that asks: another one may be in force, or none, when this
  /// node's turn comes.
  std::shared_ptr<http::client> through;
};

/// Each host has an order of its own (rendezvous hashing of its name and the node's URL): a fleet
/// spreads evenly, and when a node goes, only the hosts that began with it begin with another.
class node_order {
public:
  using time_point = std::chrono::steady_clock::time_point;
  /// For so long a node that did not do well is asked behind those that did better.
  static constexpr std::chrono::seconds avoided_for{30};

  explicit node_order(host_id host) : host_(std::move(host)) {}

  void arrange(std::vector<service_node>& nodes, time_point now) const;
  void avoid(const std::string& url, time_point now);

private:
  struct trouble {
    unsigned times = 0;
    time_point until;
  };

  host_id host_;
  std::map<std::string, trouble> avoided_; ///< by URL
};

} // namespace custos::host

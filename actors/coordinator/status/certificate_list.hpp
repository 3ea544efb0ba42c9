#pragma once
// The certificates that clusters and this coordinator work with, each once, the next to end first,
// with the command that renews it. Pure.

#include "actors/coordinator/api/contract.hpp"
#include "actors/coordinator/inventory/inventory.hpp"
#include "actors/coordinator/status/health.hpp"
#include "adapters/crypto/x509.hpp"

#include <boost/json/fwd.hpp>
#include <map>
#include <string>
#include <tuple>
#include <vector>

namespace custos::coordinator {

class certificate_list {
public:
  /// One of this coordinator's, before those of others; empty certificates are none.
  void add_own(const std::string& kind, const crypto::certificate& own, std::string renew = {});
  /// What the nodes of a cluster answered to GET /config/v1/certificates. `only`: there is no other
  /// trust authority cluster that a command could mean. Nodes that told nothing are in details.
  void add_nodes(const std::vector<member>& nodes, const target_outcomes& answers, bool only);
  /// Hosts that are known by a certificate of their own.
  void add_hosts(const std::vector<member>& hosts);
  /// Adds only the `hosts_max` of these that expire first. Returns whether it has left any out.
  bool add_first_hosts(const std::vector<member>& hosts, std::size_t hosts_max);

  /// {"certificates": [{"kind", "name", "cluster", "ends", "renew"}], "details": [...]}
  [[nodiscard]] boost::json::object told() const;

private:
  struct entry {
    crypto::unix_seconds ends = 0;
    std::string renew;
  };
  /// Of several with one name the last counts: nodes may have seen one that was renewed since.
  void add(std::string cluster, std::string kind, std::string name, entry one);

  std::map<std::tuple<std::string, std::string, std::string>, entry> all_; ///< cluster, kind, name
  findings details_;
};

/// Gives an administrator or the coordinator a new client certificate. `node`: its URL.
std::string renew_client(const std::string& name, const std::string& role, const std::string& node);

} // namespace custos::coordinator

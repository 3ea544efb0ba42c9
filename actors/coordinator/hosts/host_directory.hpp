#pragma once
// How all hosts stand, without waiting for any of them: to ask ten thousand takes many seconds. The
// nodes are asked for their verdicts; what hosts say of themselves is gathered in the background.
//
// Thread-safe.

#include "actors/coordinator/hosts/host_listing.hpp"
#include "actors/coordinator/hosts/judged_hosts.hpp"
#include "actors/coordinator/hosts/refusal_comparisons.hpp"
#include "actors/coordinator/servers/authority_clusters.hpp"

namespace custos::coordinator {

/// The answers of hosts, as statuses_of() returns them, by trusted cluster.
using statuses_by_cluster = std::map<std::string, boost::json::object>;

class host_directory {
public:
  /// All live as long as this.
  host_directory(const coordinator_ports& ports, const member_calls& calls,
                 const authority_clusters& authorities)
      : ports_(ports), calls_(calls), authorities_(authorities) {}

  /// Asks the hosts of a trusted cluster how they stand, unless they are being asked.
  later<void> ask_hosts(std::string cluster) const;

  /// Starts to ask them, unless their last answers are recent.
  void refresh(const std::string& cluster) const;
  /// Does the same, and returns the hosts' last answers without waiting for new ones.
  [[nodiscard]] std::shared_ptr<const boost::json::object>
  last_statuses(const std::string& cluster) const;
  /// Returns how these members of a trusted cluster stand, by their last answers and the verdicts.
  /// `fresh` has newer answers, if the caller has asked for them. Hosts that dispute their state
  /// are asked to attest. It does not set `authority`.
  [[nodiscard]] std::vector<listed_host>
  states_of(const std::string& cluster, const std::vector<member>& members,
            const standing_list& verdicts, const boost::json::object* fresh = nullptr) const;

  /// The last listing if it is younger than `max_age_s`, else a new one. `patience`: with each
  /// node. If there is a `filter`, the nodes judge each boot by it.
  later<std::shared_ptr<const host_listing>> listing(std::int64_t max_age_s,
                                                     std::chrono::milliseconds patience,
                                                     attestation::boot_filter filter = {}) const;
  /// Returns a new listing in which each host has the main facts of its boot. It is not kept.
  /// The answers in `fresh` take the place of those that were gathered in the background.
  later<std::shared_ptr<host_listing>> listing_with_facts(std::chrono::milliseconds patience,
                                                          statuses_by_cluster fresh) const;

private:
  struct survey {
    /// As statuses_of() gives them.
    std::shared_ptr<const boost::json::object> statuses = std::make_shared<boost::json::object>();
    std::int64_t asked = 0; ///< unix seconds
    std::int64_t ended = 0; ///< unix seconds
    bool in_flight = false;
  };
  later<std::shared_ptr<host_listing>> read_listing(std::chrono::milliseconds patience,
                                                    std::string parameters,
                                                    statuses_by_cluster fresh) const;
  later<all_verdicts> read_cluster(std::string cluster, cluster_nodes nodes,
                                   std::string parameters) const;
  void keep(std::shared_ptr<const host_listing> made) const;
  void refresh_all() const;
  later<void> ask_to_attest(std::vector<member> hosts) const;
  [[nodiscard]] survey survey_of(const std::string& cluster) const;

  const coordinator_ports& ports_;
  const member_calls& calls_;
  const authority_clusters& authorities_;
  mutable std::mutex mutex_;
  mutable std::map<std::string, survey> surveys_; ///< by trusted cluster
  /// The last listings, each for another filter. The newest comes first.
  mutable std::vector<std::shared_ptr<const host_listing>> kept_;
  mutable refusal_comparisons comparisons_;
  mutable std::map<std::string, std::int64_t> asked_to_attest_; ///< The last time, by host.
};

} // namespace custos::coordinator

#pragma once
// Trusted clusters: the services that their hosts should use, on their way to the hosts, and what
// the hosts say they have. `only` names one kind of services; the other stays as it is.
//
// Any thread may read. Only the coordinator actor changes the desired state.

#include "actors/coordinator/fan_out/member_calls.hpp"
#include "actors/coordinator/services/drift.hpp"
#include "messages/host_services.hpp"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace custos::coordinator {

class trusted_clusters {
public:
  /// Both live as long as this.
  trusted_clusters(const coordinator_ports& ports, const member_calls& calls)
      : ports_(ports), calls_(calls) {}

  /// Changes what is desired and sends it to all hosts: with what each said.
  async<target_outcomes> change(task_ptr run, std::string cluster,
                                std::function<result<void>(desired_services&)> change) const;
  /// Makes these hosts use what is desired, in a new revision.
  async<target_outcomes> remediate(task_ptr run, std::string cluster, std::vector<member> hosts,
                                   std::optional<service_type> only = {}) const;
  /// Takes services away from these hosts; what is desired stays.
  async<target_outcomes> strip(task_ptr run, std::string cluster, std::vector<member> hosts,
                               std::optional<service_type> only = {}) const;
  /// Compares fingerprints, and contents where they differ; `deep`: contents of every host.
  async<drift_report> survey(task_ptr run, std::string cluster, bool deep) const;
  /// Sends the desired services to these hosts without making a new revision.
  async<target_outcomes> resend(std::string cluster, std::vector<member> hosts) const;
  /// Returns the revision of each host's services by its id. Hosts that do not answer are left out.
  later<std::map<std::string, std::uint64_t>> revisions_of(std::vector<member> hosts) const;
  /// Gives the desired state a new revision, and changes it first if there is a change. A task that
  /// is run again finds the revision that it made before.
  [[nodiscard]] result<desired_services>
  renew(const task_ptr& run, const std::string& cluster,
        const std::function<result<void>(desired_services&)>& change) const;

private:
  [[nodiscard]] result<host_services> desired_by(const std::string& cluster) const;
  later<target_outcomes> apply(task_ptr run, std::vector<member> hosts,
                               apply_host_services what) const;

  const coordinator_ports& ports_;
  const member_calls& calls_;
};

} // namespace custos::coordinator

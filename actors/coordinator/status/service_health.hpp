#pragma once
// Health of the services of a trust authority cluster, put together from what every node says of
// itself and of the key servers. Pure; a node's answer may have any form.

#include "actors/coordinator/api/contract.hpp"
#include "actors/coordinator/status/health.hpp"
#include "messages/protocol/service_reports.hpp"

#include <boost/json.hpp>
#include <string>
#include <vector>

namespace custos::coordinator {

/// ti.tac.attestation:ServiceStatus.Info, ti.tac.kms:ServiceStatus.Info, of the answers to
/// GET /attestation/v1/admin/status or GET /keys/v1/admin/status. NONE: the cluster is disabled.
/// ERROR: no node serves, or nodes have different configurations at one revision.
boost::json::object service_status_of(const target_outcomes& outcomes);

/// What a node says of one provider: a report as of GET /keys/v1/admin/providers/{p}/status.
struct provider_report {
  std::string node;
  protocol::provider_health report;
};
/// Of answers that are such reports; nodes without a good answer are left out.
std::vector<provider_report> provider_reports_of(const target_outcomes& outcomes);
/// Of answers to GET /keys/v1/admin/status, those about this provider.
std::vector<provider_report> reports_about(const std::string& provider,
                                           const target_outcomes& outcomes);

/// Do the nodes agree on the provider (`agreement`), and does it work at each of them?
findings judge_provider(findings agreement, const std::vector<provider_report>& reports);

/// ti.tac.kms:Providers.Status. `servers`: names, as the provider has them.
boost::json::object provider_status_of(const findings& agreement,
                                       const std::vector<std::string>& servers,
                                       const std::vector<provider_report>& reports);

} // namespace custos::coordinator

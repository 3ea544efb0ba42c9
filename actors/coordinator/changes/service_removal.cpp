#include "actors/coordinator/changes/service_removal.hpp"

#include "actors/coordinator/changes/guard.hpp"
#include "messages/protocol/impact/impact_text.hpp"

namespace custos::coordinator {

async<> confirm_loss_of_services(const rooms& in, const call& c, std::string cluster) {
  protocol::host_sample hosts;
  for (const auto& host : in.known->members(cluster))
    hosts.add(host.id);
  if (hosts.count == 0 || c.runs_again())
    co_return result<void>();
  // Hosts must stay manageable while the nodes are down.
  std::vector<member> all;
  for (const auto& id : in.authorities.ids())
    if (all.empty())
      all = in.known->members(id);
  cluster_nodes nodes(in.calls, std::move(all));
  nodes.work_for(c.run);
  const auto warning =
      "Without these services, " + protocol::counted_hosts(hosts) + " cannot get any keys.";
  const auto confirmed = co_await require_consent(nodes, warning);
  if (confirmed || confirmed.failure().check == protocol::unconfirmed_check)
    co_return confirmed;
  add_warning(nodes, warning);
  co_return result<void>();
}

} // namespace custos::coordinator

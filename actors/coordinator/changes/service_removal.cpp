#include "actors/coordinator/changes/service_removal.hpp"

#include "actors/coordinator/changes/consent.hpp"
#include "messages/protocol/impact/impact_text.hpp"

namespace custos::coordinator {

async<> confirm_loss_of_services(const rooms& in, const call& c, std::string cluster) {
  protocol::host_sample hosts;
  for (const auto& host : in.known->members(cluster))
    hosts.add(host.id);
  if (hosts.count == 0 || c.runs_again())
    co_return result<void>();
  co_return require_consent(c, "Without these services, " + protocol::counted_hosts(hosts) +
                                   " cannot get any keys.");
}

} // namespace custos::coordinator

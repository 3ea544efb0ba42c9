// When certificates end: those of all nodes and what they know of, of hosts, and our own.

#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/rooms.hpp"
#include "actors/coordinator/status/certificate_list.hpp"

namespace custos::coordinator {

later<certificate_list> server_certificates(const rooms& in, task_ptr run,
                                            std::chrono::milliseconds patience) {
  std::vector<std::vector<member>> clusters;
  std::vector<later<target_outcomes>> asked;
  for (const auto& id : in.authorities.ids())
    if (auto nodes = in.known->members(id); !nodes.empty()) {
      asked.push_back(in.calls.all(run, nodes, {"GET", "/config/v1/certificates"}, patience));
      clusters.push_back(std::move(nodes));
    }
  const auto answers = co_await together(std::move(asked));
  certificate_list out;
  out.add_own("coordinator", in.server_certificate);
  out.add_own("coordinator-client", in.client_certificate,
              clusters.empty() ? std::string()
                               : renew_client(in.client_certificate.common_name(), {},
                                              clusters.front().front().url));
  for (std::size_t i = 0; i < clusters.size(); ++i)
    out.add_nodes(clusters[i], answers[i], clusters.size() == 1);
  co_return out;
}

later<boost::json::object> list_certificates(const rooms& in, task_ptr run,
                                             std::chrono::milliseconds patience) {
  auto out = co_await server_certificates(in, std::move(run), patience);
  for (const auto& one : in.known->clusters())
    if (one.type == cluster_type::trusted)
      out.add_hosts(in.known->members(one.id));
  co_return out.told();
}

void add_certificate_operations(operations& to, const rooms& in) {
  to.read({"GET", "/custos/v1/certificates", "", privilege::read_inventory,
           "The expiry dates of the certificates that the clusters and this coordinator use, "
           "earliest first"},
          [&in](call& c) -> async<reply> {
            co_return co_await list_certificates(in, c.run, c.patience);
          });
}

} // namespace custos::coordinator

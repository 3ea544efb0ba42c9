#include "actors/coordinator/impact/followers.hpp"

namespace custos::coordinator {

namespace {

constexpr std::chrono::milliseconds catching_up_timeout_ms{2000};

} // namespace

std::vector<member> answering_nodes(const coordinator_ports& in, const std::vector<member>& nodes) {
  std::vector<member> out;
  for (const auto& node : nodes)
    if (in.events->silent_since(node.cluster, node.id) == 0)
      out.push_back(node);
  return out.empty() ? nodes : out;
}

later<void> await_followers(const rooms& in, std::vector<member> nodes) {
  if (nodes.size() < 2)
    co_return;
  // Nodes wait for each other too, but not for one of an earlier release or one that was just away.
  http::call status("GET", "/config/v1/status");
  status.headers.push_back({"Custos-Consistency", "linearizable"});
  co_await in.calls.all(nullptr, answering_nodes(in, nodes), std::move(status),
                        catching_up_timeout_ms);
}

} // namespace custos::coordinator

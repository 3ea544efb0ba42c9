#include "actors/host/agent/node_order.hpp"

#include "adapters/crypto/crypto.hpp"

#include <algorithm>
#include <tuple>

namespace custos::host {

void node_order::arrange(std::vector<service_node>& nodes, time_point now) const {
  using place = std::tuple<unsigned, crypto::sha256_digest, service_node>;
  std::vector<place> places;
  for (auto& node : nodes) {
    const auto found = avoided_.find(node.url);
    const auto times =
        found != avoided_.end() && now < found->second.until ? found->second.times : 0;
    // No name of a host has a space.
    places.emplace_back(times, crypto::sha256(as_bytes(host_ + " " + node.url)), std::move(node));
  }
  std::sort(places.begin(), places.end(), [](const place& a, const place& b) {
    return std::tie(std::get<0>(a), std::get<1>(a)) < std::tie(std::get<0>(b), std::get<1>(b));
  });
  std::transform(places.begin(), places.end(), nodes.begin(),
                 [](place& p) { return std::move(std::get<2>(p)); });
}

void node_order::avoid(const std::string& url, time_point now) {
  std::erase_if(avoided_, [now](const auto& one) { return one.second.until <= now; });
  auto& trouble = avoided_[url];
  ++trouble.times;
  trouble.until = now + avoided_for;
}

} // namespace custos::host

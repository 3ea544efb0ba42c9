// The route that lists when certificates expire.

#include "actors/gateway/node_api.hpp"
#include "adapters/crypto/undated.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

std::vector<certificate_end> node_api::certificate_ends() const {
  const auto config = ports_.config->load();
  auto out = configured_.of(*config, ports_.now());
  out.push_back({"node", ports_.node, ports_.certificate().not_after()});
  std::ranges::move(ports_.local_certificates(), std::back_inserter(out));
  for (const auto& ca : ports_.anchors)
    out.push_back({"cluster-ca", ca.common_name(), crypto::expiry_of(ca)});
  for (const auto& [name, end] : peers_.ends(*config))
    if (const auto known = config->principals.find(name); known != config->principals.end())
      out.push_back(
          {"administrator", name, end,
           std::string(to_string(known->second.may == role::administrator ? access::administrator
                                                                          : access::auditor))});
  return out;
}

void node_api::add_certificate_routes() {
  add_dated_certificate_routes();
  add("GET", "/config/v1/certificates", access::auditor,
      "The expiry dates of the certificates that this node knows", [this](const routed_request&) {
        boost::json::array list;
        for (const auto& one : certificate_ends())
          list.push_back(json_of(one));
        return boost::json::object{{"certificates", std::move(list)}};
      });
}

} // namespace custos::gateway

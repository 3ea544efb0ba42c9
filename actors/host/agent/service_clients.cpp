#include "actors/host/agent/service_clients.hpp"

#include "actors/host/agent/transport.hpp"
#include "messages/protocol/host/services.hpp"

#include <algorithm>
#include <iterator>
#include <set>

namespace custos::host {

result<void> service_clients::prepare(std::int64_t now) {
  if (ready_)
    return {};
  CUSTOS_TRY(identity_, make_transport_identity(host_, now));
  key_reader_ = std::make_shared<jose::jwe_reader>(transport());
  ready_ = true;
  return {};
}

void service_clients::renew() {
  ready_ = false;
  clients_.clear();
}

result<std::vector<service_node>> service_clients::to(const std::vector<used_service>& services) {
  std::vector<service_node> out;
  for (const auto& s : services) {
    auto& client = clients_[anchors_of({s})];
    if (!client) {
      CUSTOS_TRY(client, connect_(anchors_of({s}), identity_));
    }
    out.push_back({url_of(s), client});
  }
  return out;
}

std::string anchors_of(const std::vector<used_service>& services) {
  std::set<std::string> anchors;
  for (const auto& s : services)
    anchors.insert(s.trusted_ca.begin(), s.trusted_ca.end());
  std::string out;
  for (const auto& pem : anchors)
    out += pem;
  return out;
}

std::vector<used_service> of_group(const std::vector<used_service>& services,
                                   const std::string& group) {
  std::vector<used_service> out;
  std::copy_if(services.begin(), services.end(), std::back_inserter(out),
               [&group](const used_service& s) { return s.group == group; });
  return out;
}

} // namespace custos::host

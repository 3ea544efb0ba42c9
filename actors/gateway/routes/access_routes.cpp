// Routes of the node API about who gets keys, for administrators.

#include "actors/attestation/tpms/trust_index.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/keyprovider/gate/host_access.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

void node_api::add_access_routes() {
  add("POST", "/keys/v1/admin/providers/{provider}/hosts/{host}/explain", access::administrator,
      "Whether a host gets keys of the provider, as far as this node has seen it, and why not",
      [this, trust = std::make_shared<const attestation::trust_source>()](
          const routed_request& r) -> result<bj::object> {
        const auto& id = r.path.at("host");
        auto host = ports_.hosts->find(id);
        if (!host)
          host.emplace().host = id;
        const auto& provider = r.path.at("provider");
        const auto config = ports_.config->load();
        CUSTOS_TRY(const auto refused,
                   keyprovider::judge_host_access(*host, provider, *config, *trust->of(config),
                                                  ports_.now()));
        const auto bound = config->hosts.find(id);
        bj::object out{{"provider", provider},
                       {"host", id},
                       {"at", host->last.at},
                       {"gets_keys", !refused},
                       {"quarantined", bound != config->hosts.end() && bound->second.quarantined}};
        if (refused) {
          out["check"] = refused->check;
          out["message"] = refused->message;
          out["field"] = refused->field;
          out["value"] = refused->value;
        }
        return out;
      });
}

} // namespace custos::gateway

// Routes of the node API about who gets keys, for administrators.

#include "actors/attestation/tpms/trust_index.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/host_effects.hpp"
#include "actors/keyprovider/gate/host_access.hpp"
#include "actors/keyprovider/gate/unmatched_names.hpp"
#include "adapters/json/cause.hpp"
#include "messages/host_identity.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

/// Adds the first image or host group that the unmet part of the rule names and that is missing.
void add_missing_object(bj::object& answer, const keyprovider::access_refusal& refused,
                        const keyprovider::unmatched_names& missing) {
  for (const auto& one : missing)
    if (refused.field == (one.kind == "image" ? "/access/images" : "/access/hosts")) {
      answer["message"] = refused.message + "; " + one.message;
      answer["unmatched"] = protocol::encode(one);
      return;
    }
}

} // namespace

void node_api::add_access_routes() {
  const auto trust = std::make_shared<const attestation::trust_source>();
  add_async("POST", "/keys/v1/admin/impact", access::administrator,
            "Lists the hosts that would lose or gain keys by these changes, which are not made; "
            "?after=ID for the next page",
            [trust](const node_ports& ports, const routed_request& r) {
              return preview_changes(ports, r, *trust);
            });
  add_async("GET", "/keys/v1/admin/lockouts", access::auditor,
            "Lists the attested hosts that cannot open their keys; ?after=NEXT for the next page",
            [trust](const node_ports& ports, const routed_request& r) {
              return list_lockouts(ports, r, *trust);
            });
  add("POST", "/keys/v1/admin/providers/{provider}/hosts/{host}/explain", access::administrator,
      "Whether a host gets keys of the provider, as far as this node has seen it, and why not",
      [this, trust](const routed_request& r) -> result<bj::object> {
        const auto& id = r.path.at("host");
        auto host = ports_.hosts->find(id);
        if (!host)
          host.emplace().host = id;
        const auto& provider = r.path.at("provider");
        const auto config = ports_.config->load();
        CUSTOS_TRY(const auto refused, keyprovider::judge_host_access(
                                           *host, provider, *config, *trust->of(config),
                                           ports_.now(), ports_.hosts->finding_of(id).get()));

        bj::object out{{"provider", provider},
                       {"host", id},
                       {"at", host->last.at},
                       {"gets_keys", !refused},
                       {"quarantined", exclusion_of(*config, id) != host_exclusion::none}};
        if (refused) {
          out["check"] = refused->check;
          out["message"] = refused->message;
          out["field"] = refused->field;
          out["value"] = refused->value;
          out["attestation_failed"] = refused->attestation_failed;
          json::set_cause(out, "cause", refused->cause);
          const auto& named = config->key_providers.find(provider)->second;
          add_missing_object(out, *refused, keyprovider::missing_objects(named, *config));
        }
        return out;
      });
}

} // namespace custos::gateway

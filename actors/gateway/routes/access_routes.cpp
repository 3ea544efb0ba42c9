// Routes of the node API about who gets keys, for administrators.

#include "actors/attestation/tpms/trust_index.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/held_key_access.hpp"
#include "actors/gateway/routes/host_effects.hpp"
#include "actors/keyprovider/gate/host_access.hpp"
#include "actors/keyprovider/gate/ownership.hpp"
#include "actors/keyprovider/gate/unmatched_names.hpp"
#include "actors/keyprovider/register/entry_access.hpp"
#include "actors/keyprovider/register/lockout.hpp"
#include "adapters/json/cause.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/boot_order.hpp"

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

/// Returns whether the provider has a primary key under which it may make keys.
bool can_make_keys(const key_provider& provider) {
  const auto& keys = provider.primary_keys;
  const auto current = std::ranges::find(keys, provider.primary_key_id, &native_key::id);
  return !provider.primary_key_id.empty() && (current == keys.end() || current->backed_up);
}

async<http::response> explain_access(const node_ports& ports, const routed_request& r,
                                     const attestation::trust_source& trust) {
  const auto& id = r.path.at("host");
  auto host = ports.hosts->find(id);
  if (!host)
    host.emplace().host = id;
  const auto& provider = r.path.at("provider");
  const auto config = ports.config->load();
  CUSTOS_CO_TRY(const auto refused,
                keyprovider::judge_host_access(*host, provider, *config, *trust.of(config),
                                               ports.now(), ports.hosts->finding_of(id).get()));
  bj::object out;
  out["provider"] = provider;
  out["host"] = id;
  out["at"] = host->last.at;
  if (const auto order = protocol::log_order_of(*host); order != 0)
    out[protocol::log_order_member] = order;
  out = protocol::with_boot_order(std::move(out), *host);
  out["gets_keys"] = !refused;
  out["quarantined"] = exclusion_of(*config, id) != host_exclusion::none;
  out["has_usable_primary_key"] = can_make_keys(config->key_providers.find(provider)->second);
  const auto& named = config->key_providers.find(provider)->second;
  if (const auto owner = keyprovider::owner_for_new_key({*config, named, id, {}}, {}, "");
      !refused && !owner)
    out["no_new_keys"] = owner.failure().message;
  if (!named.access.machines.empty())
    out["only_for_machines"] = true;
  if (refused) {
    out["check"] = refused->check;
    out["message"] = refused->message;
    out["field"] = refused->field;
    out["value"] = refused->value;
    out["attestation_failed"] = refused->attestation_failed;
    json::set_cause(out, "cause", refused->cause);
    add_missing_object(out, *refused, keyprovider::missing_objects(named, *config));
  }
  CUSTOS_CO_TRY(auto held, held_keys_in(r.request.body));
  std::erase_if(held, [&provider](const auto& key) { return key.provider != provider; });
  for (const auto& key : held)
    if (!keyprovider::may_have_primary_key(named, key.primary_key))
      out["refused_key"] = protocol::encode(protocol::key_refusals{
          provider, key.primary_key, "the provider has no primary key " + key.primary_key});
  const bool locks_held_key =
      !keyprovider::locked_held_keys(*host, ports.hosts->finding_of(id).get(), held,
                                     {config, trust.of(config)})
           .empty();
  const auto problems = co_await key_problems_of(ports, *host, provider, trust);
  if (problems && problems->refusal)
    out["refused_key"] = protocol::encode(*problems->refusal);
  // Without this member, the coordinator reports the host's keys as unknown.
  if (problems || locks_held_key)
    out["is_locked_out"] = locks_held_key || problems->is_locked_out;
  if (!problems)
    out["register_error"] = problems.failure().message;
  co_return json_answer(out);
}

} // namespace

void node_api::add_access_routes() {
  const auto trust = std::make_shared<const attestation::trust_source>();
  add_question("/keys/v1/admin/impact",
               "Lists the hosts that would lose or gain keys through the given changes, in pages",
               [trust](const node_ports& ports, const routed_request& r) {
                 return preview_changes(ports, r, *trust);
               });
  add_async("GET", "/keys/v1/admin/lockouts", access::auditor,
            "Lists the attested hosts that cannot open their keys, in pages",
            [trust](const node_ports& ports, const routed_request& r) {
              return list_lockouts(ports, r, *trust);
            });
  add_question("/keys/v1/admin/held-keys",
               "Lists which of the given hosts cannot open the keys that they report",
               [trust](const node_ports& ports, const routed_request& r) {
                 return list_locked_holders(ports, r, *trust);
               });
  add_question("/keys/v1/admin/providers/{provider}/hosts/{host}/explain",
               "Whether this node would give a host keys from the provider, with the reason if not",
               [trust](const node_ports& ports, const routed_request& r) {
                 return explain_access(ports, r, *trust);
               });
}

} // namespace custos::gateway

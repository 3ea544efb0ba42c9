// Routes of the node API for the list of accepted keys (docs/decisions/0065).

#include "actors/audit/changes/logged_change.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/configuration_wire.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/strings.hpp"
#include "messages/protocol/key_list.hpp"

namespace custos::gateway {

namespace {

http::response shown_key_list(const node_ports& ports) {
  const auto config = ports.config->load();
  protocol::key_list out{config->version.number >= protocol::cluster_version_key_lists,
                         protocol::key_policy_of(*config), ports.ca_pem};
  for (const auto& [name, key] : config->accepted_keys)
    if (!protocol::is_withdrawn(key, *config))
      out.keys.push_back(key);
  return json_answer(protocol::encode(out));
}

result<void> check_list_is_kept(const node_ports& ports) {
  if (ports.config->load()->version.number >= protocol::cluster_version_key_lists)
    return {};
  return make_error(errc::unsupported,
                    "the list of accepted keys begins when all nodes are upgraded. Upgrade those "
                    "that `custos cluster status` shows with an earlier version");
}

result<std::vector<accepted_key>> read_key_uses(const routed_request& r) {
  constexpr std::size_t report_bytes_max = 1U << 20U;
  CUSTOS_TRY(const auto body, json::parse_any(r.request.body, report_bytes_max));
  auto out = protocol::decode<protocol::key_uses>(json::object_in(body)).uses;
  if (out.size() > protocol::key_uses_max)
    return field_error(errc::too_large, "/uses",
                       "expected at most " + std::to_string(protocol::key_uses_max));
  for (auto& use : out) {
    if (!is_object_name(use.owner) ||
        !text::is_lower_hex(use.key_id, 2 * sizeof(crypto::sha256_digest)))
      return field_error(errc::invalid_argument, "/uses",
                         "expected an owner's name and a SHA-256 digest in each");
    if (use.unlocked_until != 0 && r.principal != audit::coordinator_actor)
      return field_error(errc::forbidden, "/uses",
                         "only the coordinator unlocks keys. Run `custos admin unlock`");
    use.name = protocol::accepted_key_name(use.owner, use.key_id);
  }
  return out;
}

async<http::response> take_key_uses(const node_ports& ports, const routed_request& r) {
  if (r.is_locked)
    co_return protocol::needs_code();
  CUSTOS_CO_CHECK(check_list_is_kept(ports));
  CUSTOS_CO_TRY(auto uses, read_key_uses(r));
  r.records_itself();
  // The coordinator reports uses all day, so only a key that it has collected gets a record.
  std::vector<audit_record> records;
  if (r.principal != audit::coordinator_actor)
    for (const auto& use : uses)
      records.push_back(record_of(
          r, "cluster.report_key", use.owner, "",
          audit::record_details().add("key_id", nullptr, boost::json::string(use.key_id)).text()));
  if (!records.empty())
    r.intends(records);
  const auto stored = co_await store_key_uses(ports, std::move(uses));
  for (const auto& record : records)
    ports.audit(ended_or_unknown(record, stored));
  CUSTOS_CO_CHECK(stored);
  co_return shown_key_list(ports);
}

async<http::response> change_key_policy(const node_ports& ports, const routed_request& r) {
  if (r.is_locked)
    co_return protocol::needs_code();
  CUSTOS_CO_TRY(const auto change, protocol::read_key_policy_change(r.request.body));
  CUSTOS_CO_TRY(const auto whom, on_behalf_of(r.request));
  CUSTOS_CO_CHECK(check_list_is_kept(ports));
  // The list must not close on the caller.
  std::vector<accepted_key> own(1, protocol::entry_for(r.request.peer));
  own.front().used = ports.now();
  CUSTOS_CO_CHECK(co_await store_key_uses(ports, std::move(own)));
  const auto config = ports.config->load();
  const auto before = protocol::key_policy_of(*config);
  const auto after = change.applied_to(before);
  audit::config_change details{config->revision, whom.name, whom.task};
  details.era = ports.era().facts.number;
  details.members = audit::difference(boost::json::serialize(protocol::encode(before)),
                                      boost::json::serialize(protocol::encode(after)));
  const auto record =
      record_of(r, "config.put", "key-policy/" + after.name, "", audit::detail_of(details));
  r.records_itself();
  r.intends({record});
  protocol::config_writes writes(
      1, key_list_write(ports, config->key_policies.empty() ? nullptr : &before, after));
  const auto stored = co_await commit_key_list(ports, std::move(writes));
  ports.audit(ended_or_unknown(record, stored));
  CUSTOS_CO_CHECK(stored);
  co_return shown_key_list(ports);
}

} // namespace

void node_api::add_key_list_routes() {
  add_async(
      "GET", protocol::key_list_path, access::auditor,
      "Lists the accepted keys of people and coordinators, and the rules for them",
      [](const node_ports& ports, const routed_request&) -> async<http::response> {
        co_return shown_key_list(ports);
      },
      true);
  add_async("PUT", protocol::key_list_path, access::administrator,
            "Closes the list of accepted keys, or changes its other rules", change_key_policy,
            true);
  add_question(protocol::key_uses_path, "Records which keys a coordinator has seen in use",
               take_key_uses, true);
}

} // namespace custos::gateway

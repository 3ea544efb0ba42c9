#include "actors/coordinator/impact/change_preview.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/changes/guard.hpp"
#include "actors/coordinator/changes/indirect_effects.hpp"
#include "actors/coordinator/hosts/admission.hpp"
#include "actors/coordinator/impact/followers.hpp"
#include "actors/coordinator/impact/node_effects.hpp"
#include "actors/coordinator/impact/prediction.hpp"
#include "actors/coordinator/providers/provider_documents.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/impact/shown_effects.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <set>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// The nodes judge the changes themselves.
result<bj::object> previewed_changes(std::string_view body) {
  CUSTOS_TRY(auto parsed, json::parse_any(body, node_answer_bytes_max));
  if (!parsed.is_object())
    return make_error(errc::malformed, R"(expected a JSON object with "put" or "erase")");
  return std::move(parsed.get_object());
}

/// Returns a valid provider with those parts of `given` that decide who gets keys. A provider that
/// does not exist yet has no primary key, so its real document could not be judged.
bj::object stand_in_provider(const bj::object& stored, const bj::object& given) {
  const bj::object server{{"name", "preview"}, {"host", "preview.invalid"}};
  auto out = stored.empty() ? bj::object{{"servers", bj::array(1, server)}} : stored;
  if (given.contains("mode") && out.contains("servers"))
    out["mode"] = given.at("mode");

  if (given.contains("legacy_ciphers") && out.contains("servers"))
    out["legacy_ciphers"] = given.at("legacy_ciphers");
  for (const auto* const part : {"access", "owners", "limits"})
    if (const auto* const value = given.if_contains(part))
      update_provider(out, bj::object{{part, *value}});
  if (stored.empty())
    if (auto* const owners = out.if_contains("owners"); owners != nullptr && owners->is_object())
      *owners = owners_with(owners->get_object(), default_owners(false));
  return out;
}

async<> replace_providers(const cluster_nodes& nodes, bj::object& changes) {
  const auto is_provider = [](const bj::value& change) {
    return json::text_of(json::object_in(change), "kind") == "key-providers";
  };
  if (std::ranges::none_of(json::array_of(changes, "put"), is_provider))
    co_return result<void>();
  CUSTOS_CO_TRY(const auto all, co_await nodes.read_all("key-providers"));
  for (auto& change : changes["put"].get_array()) {
    auto* const given = is_provider(change) ? change.get_object().if_contains("object") : nullptr;
    if (given == nullptr || !given->is_object())
      continue;
    const auto stored = all.named(json::text_of(change.get_object(), "name"), "name");
    *given = stand_in_provider(stored ? stored_object(stored->document) : bj::object(),
                               given->get_object());
  }
  co_return result<void>();
}

/// Returns the writes of a request that the nodes have found valid, with the erasures last.
protocol::config_writes previewed_writes(const bj::object& changes) {
  protocol::config_writes out;
  for (const auto* const list : {"put", "erase"})
    for (const auto& item : json::array_of(changes, list)) {
      const auto& change = json::object_in(item);
      const auto& object = json::value_of(change, "object");
      if (const auto kind = object_kind_of(json::text_of(change, "kind")))
        out.push_back({*kind, json::text_of(change, "name"),
                       object.is_object() ? bj::serialize(object) : ""});
    }
  return out;
}

/// Takes the hosts that would be added out of the request, because the nodes do not know them.
std::vector<member> take_added_hosts(bj::object& changes) {
  std::vector<member> out;
  for (const auto& item : json::array_of(changes, "add_hosts")) {
    const auto& host = json::object_in(item);
    out.push_back({json::text_of(host, "id"), json::text_of(host, "cluster"),
                   json::text_of(host, "url"), json::text_of(host, "certificate")});
  }
  changes.erase("add_hosts");
  return out;
}

/// Returns the sentence about hosts whose TPM is unknown, if enrolment is closed after the changes.
async<std::string> admission_effect(const rooms& in, const cluster_nodes& nodes,
                                    const object_changes& changes,
                                    const std::vector<member>& hosts) {
  if (hosts.empty())
    co_return std::string();
  CUSTOS_CO_TRY(auto settings, co_await nodes.read_if_there("settings", "settings"));
  for (const auto& one : changes)
    if (one.kind == object_kind::settings)
      settings = one.after.value_or(bj::object());
  if (has_open_enrolment(settings))
    co_return std::string();
  co_return co_await describe_unknown_tpms(in, nodes, hosts);
}

async<reply> preview_change(const rooms& in, call& c, bj::object changes) {
  const auto hosts = take_added_hosts(changes);
  for (const auto& host : hosts)
    if (!is_host_name(host.id))
      co_return bad_object_name("/add_hosts");
  const auto answering = nodes_for_prediction(c.nodes, c.patience);
  if (const auto replaced = co_await replace_providers(answering, changes); !replaced) {
    protocol::change_impact unknown;
    unknown.unknown.push_back(replaced.failure().message);
    co_return protocol::encode(unknown);
  }
  CUSTOS_CO_TRY(auto impact, co_await predict(c.nodes, changes, c.patience));
  auto out = protocol::encode(impact);
  const auto writes = previewed_writes(changes);
  const auto objects = co_await read_changes(answering, writes);
  if (!objects)
    co_return out; // The prediction has met the same failure, and reports it.
  CUSTOS_CO_CHECK(co_await check_deletions(answering, *objects));
  protocol::previewed_consent consent{{}, effects_needing_consent(*objects)};
  CUSTOS_CO_TRY(auto admission, co_await admission_effect(in, answering, *objects, hosts));
  if (!admission.empty())
    consent.effects.push_back(std::move(admission));
  consent.needs_consent = !consent.effects.empty() || costs_keys(*objects, impact);
  const auto members = protocol::encode(consent);
  out.insert(members.begin(), members.end());
  co_return out;
}

} // namespace

async<> check_deletions(const cluster_nodes& nodes, const object_changes& changes) {
  std::set<std::string> groups;
  for (const auto& one : changes)
    if (one.kind == object_kind::host_group && one.before && !one.after)
      groups.insert(one.name);
  if (groups.empty())
    co_return result<void>();
  CUSTOS_CO_TRY(const auto providers, co_await nodes.read_all("key-providers"));
  for (const auto& provider : providers.objects) {
    maybe_document document = stored_object(provider.document);
    for (const auto& one : changes)
      if (one.kind == object_kind::key_provider && one.name == provider.name)
        document = one.after;
    const auto rules = cluster::decode_object<key_provider>(document.value_or(bj::object()));
    for (const auto& group : groups)
      if (names_group(rules, group))
        co_return make_error(errc::forbidden,
                             "the host group " + group +
                                 " is named by the access rules or owner settings of the key "
                                 "provider " +
                                 provider.name + ". Change those first");
  }
  // Nodes of earlier releases have no allowances.
  const auto allowances = co_await nodes.read_all("software-allowances");
  for (const auto& one : allowances ? allowances->objects : std::vector<kept_object>())
    if (const auto dot = one.name.find('.');
        dot != std::string::npos && groups.contains(one.name.substr(dot + 1)) &&
        std::ranges::none_of(changes, [&one](const object_change& other) {
          return other.kind == object_kind::software_allowance && other.name == one.name;
        }))
      co_return make_error(errc::forbidden,
                           "the host group " + one.name.substr(dot + 1) +
                               " has allowed files. Run `custos software disallow " +
                               one.name.substr(0, dot) + " --group " + one.name.substr(dot + 1) +
                               "` first");
  co_return result<void>();
}

void add_change_preview_operation(operations& to, const rooms& in) {
  to.read(
      {"POST", "/custos/v1/trust-authority-clusters/{cluster}/kms/impact", "",
       privilege::read_trusted_hosts,
       "Lists the hosts that would lose or gain keys through the changes in `put` and `erase`"},
      [](call& c) -> result<bj::object> {
        CUSTOS_TRY(auto changes, previewed_changes(c.request.body));
        CUSTOS_CHECK(
            require_privilege(c, privilege::read_kms_trust, "the answer names key providers"));
        return changes;
      },
      [&in](call& c, const bj::object& changes) { return preview_change(in, c, changes); });
}

} // namespace custos::coordinator

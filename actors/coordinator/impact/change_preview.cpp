#include "actors/coordinator/impact/change_preview.hpp"

#include "actors/coordinator/documents/documents.hpp"
#include "actors/coordinator/documents/provider_documents.hpp"
#include "actors/coordinator/impact/followers.hpp"
#include "actors/coordinator/impact/node_effects.hpp"
#include "actors/coordinator/routes/indirect_effects.hpp"
#include "actors/coordinator/routes/shared.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// A node has this long for each page, unless the caller sets ?patience-ms.
constexpr std::chrono::milliseconds preview_timeout_ms{3000};

/// The nodes judge the changes themselves.
result<bj::object> previewed_changes(std::string_view body) {
  CUSTOS_TRY(auto parsed, json::parse_any(body, node_answer_bytes_max));
  if (!parsed.is_object())
    return make_error(errc::malformed, R"(expected a JSON object with "put" or "erase")");
  return std::move(parsed.get_object());
}

/// Returns a valid provider that has only the parts which decide who gets keys. A provider that
/// does not exist yet has no primary key, so its real document could not be judged.
bj::object stand_in_provider(const bj::object& stored, const bj::object& given) {
  const bj::object server{{"name", "preview"}, {"host", "preview.invalid"}};
  bj::object out{{"servers", bj::array(1, server)}};
  for (const auto* const source : {&stored, &given})
    for (const auto* const part : {"access", "owners"})
      if (const auto* const value = source->if_contains(part))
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

protocol::change_impact count_effects(const bj::object& changes, const node_effects& effects,
                                      const standing_list& verdicts) {
  protocol::change_impact out;
  std::map<std::string, protocol::provider_impact> providers;
  std::map<std::string, protocol::host_sample> denials;
  for (const auto* const list : {"put", "erase"})
    for (const auto& change : json::array_of(changes, list))
      if (json::text_of(json::object_in(change), "kind") == "denials")
        denials.try_emplace(json::text_of(json::object_in(change), "name"));
  std::size_t unknown_tpms = 0;
  for (const auto& [host, effect] : newest_effects(effects, verdicts)) {
    if (!effect->loses.empty())
      out.losing.add(host);
    if (!effect->gains.empty())
      out.gaining.add(host);
    for (const auto& provider : effect->loses)
      providers[provider].losing.add(host);
    for (const auto& provider : effect->gains)
      providers[provider].gaining.add(host);
    for (const auto& denial : effect->denials)
      denials[denial].add(host);
    unknown_tpms += effect->is_tpm_unknown ? 1 : 0;
  }
  for (auto& [name, one] : providers)
    out.providers.push_back({name, std::move(one.losing), std::move(one.gaining)});
  for (auto& [name, matching] : denials)
    out.denials.push_back({name, std::move(matching)});
  if (unknown_tpms > 0)
    out.unknown.push_back(std::to_string(unknown_tpms) +
                          (unknown_tpms == 1 ? " host has" : " hosts have") +
                          " not shown the TPM's certificate since the nodes started");
  return out;
}

/// Counts the bound hosts outside quarantine that have no verdict. It asks one node that has
/// answered, and returns 0 if there is none, because their failures are reported already.
async<std::size_t> count_unjudged_hosts(const cluster_nodes& nodes, const node_effects& effects,
                                        const standing_list& verdicts) {
  std::size_t count = 0;
  std::size_t index = 0;
  while (index < effects.size() && !effects[index])
    ++index;
  if (index == effects.size())
    co_return count;
  list_order order{{}, "hosts"};
  order.each = [&count, &verdicts](const kept_object& host) {
    if (find_standing(verdicts, host.name) == nullptr &&
        !json::is_true(stored_object(host.document), "quarantined"))
      ++count;
    return true;
  };
  const auto each = nodes.each();
  const auto end = co_await each[index].list(std::move(order));
  if (!end)
    co_return end.failure();
  co_return count;
}

async<reply> preview_change(const rooms& in, call& c, bj::object changes) {
  cluster_nodes nodes(in.calls, answering_nodes(in, c.nodes.all()));
  nodes.wait_at_most(c.patience.count() > 0 ? c.patience : preview_timeout_ms);
  if (const auto replaced = co_await replace_providers(nodes, changes); !replaced) {
    protocol::change_impact unknown;
    unknown.unknown.push_back(replaced.failure().message);
    co_return protocol::encode(unknown);
  }
  node_effects effects;
  all_verdicts verdicts;
  std::vector<later<bool>> work;
  http::call post("POST", "/keys/v1/admin/impact", bj::serialize(changes));
  work.push_back(store_in(effects, read_effects(nodes, std::move(post))));
  work.push_back(store_in(verdicts, all_judged_hosts(nodes)));
  co_await together(std::move(work));
  for (const auto& one : effects)
    if (!one && one.failure().code == errc::invalid_argument)
      co_return one.failure();
  const auto unjudged = co_await count_unjudged_hosts(nodes, effects, verdicts.hosts);

  co_await return_to_disk(in.disk); // Thousands of hosts take too long for an actor's thread.
  auto out = count_effects(changes, effects, verdicts.hosts);
  out.unmatched = unmatched_of(effects);
  // With open enrolment, nodes do not know a host that has joined and not yet attested.
  std::erase_if(out.unmatched, [&in](const protocol::unmatched_name& one) {
    return one.kind == "host" && trusted_host(*in.known, one.name).ok();
  });
  std::ranges::move(verdicts.missing, std::back_inserter(out.unknown));
  add_failures(out.unknown, effects);
  for (const auto& node : c.nodes.all())
    if (!member_named(nodes.all(), node.id))
      out.unknown.push_back(node.id + ": it does not answer");
  if (!unjudged)
    out.unknown.push_back(unjudged.failure().message);
  else if (*unjudged > 0)
    out.unknown.push_back("the effect on " + std::to_string(*unjudged) +
                          (*unjudged == 1 ? " bound host" : " bound hosts") +
                          " is unknown, because no node that answers has a verdict");
  co_return protocol::encode(out);
}

} // namespace

void add_change_preview_operation(operations& to, const rooms& in) {
  to.read(
      {"POST", "/custos/v1/trust-authority-clusters/{cluster}/kms/impact", "",
       privilege::read_trusted_hosts,
       R"({"put": […], "erase": […]}: the hosts that would lose or gain keys; changes nothing)"},
      [](call& c) -> result<bj::object> {
        CUSTOS_TRY(auto changes, previewed_changes(c.request.body));
        CUSTOS_CHECK(
            require_privilege(c, privilege::read_kms_trust, "the answer names key providers"));
        return changes;
      },
      [&in](call& c, const bj::object& changes) { return preview_change(in, c, changes); });
}

} // namespace custos::coordinator

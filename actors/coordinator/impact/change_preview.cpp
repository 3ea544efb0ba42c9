#include "actors/coordinator/impact/change_preview.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/changes/indirect_effects.hpp"
#include "actors/coordinator/impact/followers.hpp"
#include "actors/coordinator/impact/node_effects.hpp"
#include "actors/coordinator/impact/prediction.hpp"
#include "actors/coordinator/providers/provider_documents.hpp"
#include "messages/configuration/editable.hpp"

#include <algorithm>
#include <boost/json.hpp>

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

  for (const auto* const part : {"access", "owners"})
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

async<reply> preview_change(call& c, bj::object changes) {
  const auto answering = nodes_for_prediction(c.nodes, c.patience);
  if (const auto replaced = co_await replace_providers(answering, changes); !replaced) {
    protocol::change_impact unknown;
    unknown.unknown.push_back(replaced.failure().message);
    co_return protocol::encode(unknown);
  }
  CUSTOS_CO_TRY(auto impact, co_await predict(c.nodes, changes, c.patience));
  co_return protocol::encode(impact);
}

} // namespace

void add_change_preview_operation(operations& to, const rooms&) {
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
      [](call& c, const bj::object& changes) { return preview_change(c, changes); });
}

} // namespace custos::coordinator

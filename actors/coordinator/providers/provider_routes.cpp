// Trusted key providers of a trust authority cluster, and how they stand at its nodes.

#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/impact/change_preview.hpp"
#include "actors/coordinator/impact/dependents.hpp"
#include "actors/coordinator/providers/provider_documents.hpp"
#include "actors/coordinator/rooms.hpp"
#include "actors/coordinator/status/service_health.hpp"
#include "adapters/json/member.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/impact/consent.hpp"
#include "messages/protocol/service_reports.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

const std::string providers_service = "ti.tac.kms:Providers";

/// What each node says of the provider, by node.
bj::object statuses_by_node(const target_outcomes& said) {
  bj::object out;
  for (const auto& o : said) {
    auto status = answered_object(o, body_bytes_max);
    if (status) // The overview reads this member. `custos provider status` would print it.
      status->erase(protocol::name_of<&protocol::provider_health::rotation_awaits_backup>);
    const auto* const why = o.ok ? "unexpected answer: expected a status" : o.message.c_str();
    out[o.target] = status ? *std::move(status) : bj::object{{"health", "error"}, {"detail", why}};
  }
  return out;
}

/// Whom it hits if the provider goes. Its keys stay where key servers have them; those of a native
/// provider go with it.
async<reply> tell_dependents(cluster_nodes nodes, std::string name) {
  CUSTOS_CO_TRY(const auto provider, co_await read_provider(nodes, name));
  const protocol::config_write erase{object_kind::key_provider, name};
  const dependence words{"has keys from " + name, "have keys from " + name,
                         "Hosts cannot open them without the provider."};
  CUSTOS_CO_TRY(auto told, co_await dependents_of(nodes, erase, words));
  if (provider.type != provider_type::native)
    co_return told;
  const auto why = json::text_of(told, "why");
  told["why"] = "The primary keys of " + name +
                " go with it. After 30 days, only backups still have them." +
                (why.empty() ? "" : " ") + why;
  co_return told;
}

/// VMware's clients expect an error for every name that exists, and send no header for consent.
async<reply> create_by_contract(call& c, const provider_spec& spec) {
  if (c.request.header_value(protocol::confirm_header).empty() && !c.runs_again()) {
    CUSTOS_CO_TRY(const auto stored, co_await c.nodes.read_document("key-providers", spec.name));
    if (stored)
      co_return field_error(errc::already_exists, "name",
                            "an object with that name already exists");
  }
  co_return co_await create_provider(c.nodes, spec);
}

} // namespace

std::string provider_admin_path(const std::string& provider, const std::string& end) {
  return "/keys/v1/admin/providers/" + provider + "/" + end;
}

async<key_provider> read_provider(const cluster_nodes& nodes, std::string provider) {
  auto document = co_await nodes.read("key-providers", provider);
  if (!document && document.failure().code == errc::not_found)
    document.failure().field = "provider";
  CUSTOS_CO_CHECK(document);
  co_return cluster::decode_object<key_provider>(*document);
}

void add_provider_operations(operations& to, const rooms& in) {
  add_change_preview_operation(to, in);
  to.change({"POST", providers_path, providers_service + ".create", p::manage_kms_trust,
             "Creates a trusted key provider on every node", 201},
            read_provider_create, create_by_contract);
  to.read(
      {"GET", providers_path, providers_service + ".list", p::read_kms_trust,
       "All trusted key providers, and whether they can be used"},
      [](call& c) -> async<reply> {
        CUSTOS_CO_TRY(const auto seen, co_await c.nodes.read_all("key-providers"));
        const auto said = co_await c.nodes.ask_all({"GET", "/keys/v1/admin/status"});
        bj::array list;
        for (const auto& one : seen.objects)
          list.push_back(bj::object{
              {"provider", one.name},
              {"health", health_of(judge_provider(one.details, reports_about(one.name, said)))}});
        co_return list;
      });
  to.read(
      {"GET", providers_path + "/{provider}", providers_service + ".get", p::read_kms_trust,
       "One trusted key provider"},
      [](call& c) -> async<reply> {
        const auto name = c.at("provider");
        CUSTOS_CO_TRY(const auto seen, co_await c.nodes.read_all("key-providers"));
        CUSTOS_CO_TRY(const auto one, seen.named(name, "provider"));
        const auto said = co_await c.nodes.ask_all({"GET", provider_admin_path(name, "status")});
        co_return provider_info(one.document,
                                provider_status_of(one.details, key_servers_in(one.document),
                                                   provider_reports_of(said)));
      });
  to.change({"PATCH", providers_path + "/{provider}", providers_service + ".update",
             p::manage_kms_trust, "Changes a provider on every node"},
            read_provider_update, [](call& c, const bj::object& change) {
              return c.nodes.edit("key-providers", c.at("provider"),
                                  [&change](bj::object& document) {
                                    update_provider(document, change);
                                    return result<void>();
                                  });
            });
  to.change({"DELETE", providers_path + "/{provider}", providers_service + ".delete",
             p::manage_kms_trust, "Removes a provider from every node"},
            [](call& c) { return c.nodes.erase("key-providers", c.at("provider")); });
  to.read({"DELETE", providers_path + "/{provider}?dry_run=true", "", p::manage_kms_trust,
           "Lists the hosts that have keys from the provider, and changes nothing"},
          [](call& c) { return tell_dependents(c.nodes, c.at("provider")); });
  to.read({"GET", "/custos/v1/trust-authority-clusters/{cluster}/kms/providers/{provider}/status",
           "", p::read_kms_trust, "Health of a provider's key servers, as every node sees it"},
          [](call& c) -> async<reply> {
            co_return statuses_by_node(
                co_await c.nodes.ask_all({"GET", provider_admin_path(c.at("provider"), "status")}));
          });
}

} // namespace custos::coordinator

// Ours beside the contract: whole configuration objects of a trust authority cluster, as
// `custos apply` reads and writes them. A write takes the place of what was in one step, where the
// contract knows only deleting and creating.

#include "actors/coordinator/documents/configuration_documents.hpp"
#include "actors/coordinator/documents/provider_documents.hpp"
#include "actors/coordinator/members/key_handover.hpp"
#include "actors/coordinator/rooms.hpp"
#include "actors/coordinator/routes/shared.hpp"
#include "actors/gateway/serving/page_query.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/config_commands.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

const std::string configuration_path =
    "/custos/v1/trust-authority-clusters/{cluster}/configuration/";
const std::string configuration_service = "custos:Configuration";

/// A page that has come to so much is at its end; the object that did it may be as large again.
constexpr std::size_t page_full_bytes = std::size_t{3} << 20;

/// What administrators say; all else is made by the cluster or has commands of its own.
struct configured_kind {
  object_kind kind;
  privilege reads;
  privilege writes;
};
constexpr std::array kinds{
    configured_kind{object_kind::tpm_ca, p::retrieve_tpm_host_certificates,
                    p::configure_host_certificates},
    configured_kind{object_kind::endorsement_key, p::retrieve_tpm_host_certificates,
                    p::configure_host_certificates},
    configured_kind{object_kind::base_image, p::retrieve_host_metadata, p::configure_host_metadata},
    configured_kind{object_kind::settings, p::retrieve_tpm_host_certificates,
                    p::configure_host_certificates},
    configured_kind{object_kind::key_provider, p::read_kms_trust, p::manage_kms_trust},
    configured_kind{object_kind::denial, p::retrieve_tpm_host_certificates,
                    p::configure_host_certificates},
    configured_kind{object_kind::host_group, p::read_kms_trust, p::manage_kms_trust}};

result<bj::object> object_of(std::string_view body) {
  CUSTOS_TRY(auto parsed, json::parse_any(body));
  if (!parsed.is_object())
    return make_error(errc::malformed, "expected a JSON object");
  return std::move(parsed.get_object());
}

bj::object visible_document(object_kind kind, const std::string& document) {
  auto stored = stored_object(document);
  return kind == object_kind::key_provider ? visible_provider(stored) : stored;
}

bj::object listed(object_kind kind, const kept_object& one) {
  return {{"name", one.name},
          {"object", visible_document(kind, one.document)},
          {"health", health_of(one.details)},
          {"details", messages_of(one.details)}};
}

/// {"objects": [...], "revision": N, "next": NAME}, without "next" at the end of the list.
async<reply> read_page(const cluster_nodes& nodes, object_kind kind, gateway::page_query page) {
  std::string objects;
  std::uint32_t count = 0;
  list_order order{{}, std::string(to_string(kind)), page.after, page.objects_max};
  order.each = [&](const kept_object& one) {
    objects += count == 0 ? "" : ",";
    objects += bj::serialize(listed(kind, one));
    return ++count < page.objects_max && objects.size() < page_full_bytes;
  };
  CUSTOS_CO_TRY(const auto end, co_await nodes.list(std::move(order)));
  auto text = R"({"objects":[)" + objects + R"(],"revision":)" + std::to_string(end.revision);
  if (!end.next.empty())
    text += R"(,"next":)" + bj::serialize(bj::string(end.next));
  co_return reply::json(text + "}");
}

async<reply> read_whole(const cluster_nodes& nodes, object_kind kind) {
  CUSTOS_CO_TRY(const auto seen, co_await nodes.read_all(std::string(to_string(kind))));
  bj::array list;
  for (const auto& one : seen.objects)
    list.push_back(listed(kind, one));
  co_return list;
}

/// Writes a key provider whole; what only the cluster knows of it stays.
async<> rewrite_provider(const cluster_nodes& nodes, std::string name, const bj::object& given) {
  const auto stored = co_await nodes.read("key-providers", name);
  if (stored)
    co_return co_await nodes.edit("key-providers", name,
                                  [&given](bj::object& document) -> result<void> {
                                    CUSTOS_TRY(document, rewritten_provider(document, given));
                                    return {};
                                  });
  if (stored.failure().code != errc::not_found)
    co_return stored.failure();
  CUSTOS_CO_TRY(auto fresh, rewritten_provider({}, given));
  CUSTOS_CO_TRY(const bool has_owners, co_await supports_owners(nodes));
  if (has_owners) {
    const auto defaults = default_owners(!json::text_of(fresh, "primary_key_id").empty());
    if (auto& wanted = fresh.emplace("owners", defaults).first->value(); wanted.is_object())
      wanted = owners_with(wanted.get_object(), defaults);
  }
  const bool native = json::text_of(fresh, "type") == "native";
  provider_spec spec{name, std::move(fresh), native};
  CUSTOS_CO_CHECK(co_await create_provider(nodes, std::move(spec)));
  co_return result<void>();
}

} // namespace

void add_configuration_operations(operations& to, const rooms&) {
  for (const auto& [kind, reads, writes] : kinds) {
    const std::string name(to_string(kind));
    to.read(
        {"GET", configuration_path + name, configuration_service + ".list", reads,
         "All " + name + ", as they are stored; nothing sealed; ?after=NAME&limit=N for a page"},
        [](call& c) { return gateway::page_query_of(c.request); },
        [kind = kind](call& c, const std::optional<gateway::page_query>& page) {
          return page ? read_page(c.nodes, kind, *page) : read_whole(c.nodes, kind);
        });
    to.change({"PUT", configuration_path + name + "/{name}", configuration_service + ".put", writes,
               "Writes one whole, on every node, whether it is there or not"},
              object_of, [kind = kind](call& c, const bj::object& document) -> async<reply> {
                if (kind == object_kind::key_provider)
                  CUSTOS_CO_CHECK(co_await rewrite_provider(c.nodes, c.at("name"), document));
                else
                  CUSTOS_CO_CHECK(co_await c.nodes.put(std::string(to_string(kind)), c.at("name"),
                                                       bj::serialize(document)));
                co_return reply();
              });
    to.change({"DELETE", configuration_path + name + "/{name}", configuration_service + ".delete",
               writes, "Removes one from every node"},
              [name](call& c) { return c.nodes.erase(name, c.at("name")); });
  }
}

} // namespace custos::coordinator

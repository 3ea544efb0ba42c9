// Ours beside the contract: whole configuration objects of a trust authority cluster, as
// `custos apply` reads and writes them. A write takes the place of what was in one step, where the
// contract knows only deleting and creating.

#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/changes/guard.hpp"
#include "actors/coordinator/changes/journal.hpp"
#include "actors/coordinator/configuration/configuration_documents.hpp"
#include "actors/coordinator/providers/provider_documents.hpp"
#include "actors/coordinator/rooms.hpp"
#include "actors/gateway/serving/page_query.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/config_commands.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/kept_members.hpp"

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
    configured_kind{object_kind::host_group, p::read_kms_trust, p::manage_kms_trust},
    configured_kind{object_kind::software_source, p::retrieve_host_metadata,
                    p::configure_host_metadata},
    configured_kind{object_kind::software_ban, p::retrieve_host_metadata,
                    p::configure_host_metadata},
    configured_kind{object_kind::software_allowance, p::retrieve_host_metadata,
                    p::configure_host_metadata},
    configured_kind{object_kind::software_package, p::retrieve_host_metadata,
                    p::configure_host_metadata}};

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

/// Adds what the stored object has and the writer has left out, and warns of it.
async<> keep_what_is_left_out(const cluster_nodes& nodes, object_kind kind, std::string name,
                              bj::object& given) {
  if (kind == object_kind::endorsement_key || kind == object_kind::denial || is_of_software(kind))
    co_return result<void>();
  CUSTOS_CO_TRY(const auto stored,
                co_await nodes.read_if_there(std::string(to_string(kind)), name));
  for (const auto& member : protocol::keep_unmentioned(kind, stored, given, given))
    add_warning(nodes, name + " keeps " + member + ", which the request does not mention");
  co_return result<void>();
}

bool has_used_key(const bj::object& uses, const std::string& id) {
  const auto is_it = [&id](const bj::value& one) {
    return json::text_of(json::object_in(one), "primary_key_id") == id;
  };
  return json::object_of(uses, "registered").contains(id) ||
         std::ranges::any_of(json::array_of(uses, "primary_keys"), is_it);
}

/// Returns whether the provider has moved on from this primary key.
async<bool> is_former_primary_key(const cluster_nodes& nodes, std::string provider,
                                  std::string id) {
  if (const auto journal = change_journal::of(nodes.calls().ports())) {
    CUSTOS_CO_TRY(const bool was_replaced,
                  journal->was_primary_key(nodes.all().front().cluster, provider, id));
    if (was_replaced)
      co_return true;
  }
  http::call get("GET", provider_admin_path(provider, "uses"));
  const auto answers = co_await nodes.ask_all(std::move(get));
  co_return std::ranges::any_of(answers, [&id](const target_outcome& one) {
    return has_used_key(answered_object(one).value_or(bj::object()), id);
  });
}

/// Writes a key provider whole; what only the cluster knows of it stays.
async<> rewrite_provider(const cluster_nodes& nodes, std::string name, bj::object given) {
  const auto stored = co_await nodes.read("key-providers", name);
  cluster::editable<key_provider> provider(given);
  const auto id = provider->primary_key_id;
  if (const auto current =
          stored ? cluster::decode_object<key_provider>(*stored).primary_key_id : "";
      !id.empty() && !current.empty() && id != current) {
    CUSTOS_CO_TRY(const bool is_former, co_await is_former_primary_key(nodes, name, id));
    if (is_former) {
      provider.set_verbatim(&key_provider::primary_key_id, nullptr);
      given = provider.document();
      add_warning(
          nodes,
          name + " keeps its primary key " + current + ", because " + id +
              " is a former one. Update the file, or go back with `custos provider primary-key " +
              name + " --id ID`");
    }
  }
  if (stored)
    co_return co_await nodes.edit("key-providers", name,
                                  [&given](bj::object& document) -> result<void> {
                                    CUSTOS_TRY(document, rewritten_provider(document, given));
                                    return {};
                                  });
  if (stored.failure().code != errc::not_found)
    co_return stored.failure();
  CUSTOS_CO_TRY(auto fresh, rewritten_provider({}, given));
  const bool native = provider->type == provider_type::native;
  provider_spec spec{name, std::move(fresh), native};
  CUSTOS_CO_CHECK(co_await create_provider(nodes, std::move(spec)));
  co_return result<void>();
}

} // namespace

void add_configuration_operations(operations& to, const rooms&) {
  const auto add_list = [&to](object_kind kind, privilege reads) {
    const std::string name(to_string(kind));
    to.read(
        {"GET", configuration_path + name, configuration_service + ".list", reads,
         "All " + name + " as they are stored, without sealed secrets, in pages"},
        [](call& c) { return gateway::page_query_of(c.request); },
        [kind](call& c, const std::optional<gateway::page_query>& page) {
          return page ? read_page(c.nodes, kind, *page) : read_whole(c.nodes, kind);
        });
  };
  add_list(object_kind::host_boots, p::read_trusted_hosts);
  add_list(object_kind::quarantine, p::read_trusted_hosts);
  add_list(object_kind::key_revocation, p::read_kms_trust);
  for (const auto& [kind, reads, writes] : kinds) {
    const std::string name(to_string(kind));
    add_list(kind, reads);
    to.change({"PUT", configuration_path + name + "/{name}", configuration_service + ".put", writes,
               "Creates or replaces the object on every node"},
              object_of, [kind = kind](call& c, const bj::object& given) -> async<reply> {
                auto document = given;
                CUSTOS_CO_CHECK(
                    co_await keep_what_is_left_out(c.nodes, kind, c.at("name"), document));
                if (kind == object_kind::key_provider)
                  CUSTOS_CO_CHECK(co_await rewrite_provider(c.nodes, c.at("name"), document));
                else
                  CUSTOS_CO_CHECK(co_await c.nodes.put(std::string(to_string(kind)), c.at("name"),
                                                       bj::serialize(document)));
                co_return reply();
              });
    to.change({"DELETE", configuration_path + name + "/{name}", configuration_service + ".delete",
               writes, "Removes the object from every node"},
              [name](call& c) { return c.nodes.erase(name, c.at("name")); });
  }
}

} // namespace custos::coordinator

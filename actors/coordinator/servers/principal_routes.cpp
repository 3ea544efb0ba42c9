// Consumer principals, on the side of the trust authority: whose tokens its nodes take for
// questions that only read. And who this coordinator itself is, on the side of the trusted
// clusters.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/filter.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;
using json::text_of;

namespace {

constexpr std::size_t principal_text_bytes_max = 1024;
constexpr std::size_t filter_items_max = 1024;
constexpr std::size_t profile_chars = 32;

const std::string principals_path =
    "/vcenter/trusted-infrastructure/trust-authority-clusters/{cluster}/consumer-principals";
const std::string principals_service = "ti.tac:ConsumerPrincipals";
const std::string principals_kind = "consumer-principals";

/// One issuer, one profile: whoever makes it again finds it there.
std::string profile_of(std::string_view issuer) {
  return crypto::hex(crypto::sha256(as_bytes(issuer))).substr(0, profile_chars);
}

/// ti:StsPrincipal, as the nodes keep it: {"name", "domain", "type"}.
result<bj::object> read_principal(json::object o) {
  CUSTOS_TRY(auto id, o.child("id"));
  CUSTOS_TRY(const auto name, id.string("name", principal_text_bytes_max));
  CUSTOS_TRY(const auto domain, id.string("domain", principal_text_bytes_max));
  CUSTOS_CHECK(id.finish());
  CUSTOS_TRY(const auto type, o.string("type", principal_text_bytes_max));
  CUSTOS_CHECK(o.finish());
  if (type != "STS_USER" && type != "STS_GROUP")
    return field_error(errc::invalid_argument, o.path() + "/type",
                       "expected STS_USER or STS_GROUP");
  return bj::object{{"name", name}, {"domain", domain}, {"type", type}};
}

struct new_profile {
  std::string id;
  std::string document;
};

/// What the certificates are worth is judged by the nodes.
result<new_profile> read_create_spec(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, body_bytes_max));
  CUSTOS_TRY(const auto issuer, o.string("issuer", principal_text_bytes_max));
  CUSTOS_TRY(const auto alias, o.string("issuer_alias", principal_text_bytes_max));
  CUSTOS_TRY(auto who, o.child("principal"));
  CUSTOS_TRY(auto principal, read_principal(std::move(who)));
  CUSTOS_TRY(const auto chains, o.array("certificates", filter_items_max));
  CUSTOS_CHECK(o.finish());
  bj::array certificates;
  for (const auto& chain : chains) {
    CUSTOS_TRY(const auto one, chain.as_object());
    CUSTOS_TRY(auto value, json::parse_any(one.text(), body_bytes_max));
    certificates.push_back(std::move(value));
  }
  return new_profile{profile_of(issuer),
                     bj::serialize(bj::object{{"issuer", issuer},
                                              {"issuer_alias", alias},
                                              {"principal", std::move(principal)},
                                              {"certificates", std::move(certificates)}})};
}

/// What a list is to have; an empty part lets all pass.
struct profile_filter {
  std::vector<std::string> ids, issuers;
  std::vector<bj::object> principals;
};

result<profile_filter> read_filter(std::string_view body) {
  profile_filter out;
  CUSTOS_TRY(auto o, filter_body(body));
  CUSTOS_TRY(out.ids, read_texts(o, "id", filter_items_max, principal_text_bytes_max, true));
  CUSTOS_TRY(out.issuers,
             read_texts(o, "issuer", filter_items_max, principal_text_bytes_max, true));
  CUSTOS_TRY(const auto principals, o.array("principals", filter_items_max, true));
  for (const auto& item : principals) {
    CUSTOS_TRY(auto one, item.as_object());
    CUSTOS_TRY(auto principal, read_principal(std::move(one)));
    out.principals.push_back(std::move(principal));
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

/// The Summary of a profile. A node is asked, not trusted: what it leaves out is empty.
bj::object principal_summary(const std::string& id, const bj::object& kept) {
  const auto& principal = json::object_of(kept, "principal");
  return {{"id", id},
          {"issuer", text_of(kept, "issuer")},
          {"issuer_alias", text_of(kept, "issuer_alias")},
          {"principal", bj::object{{"id", bj::object{{"name", text_of(principal, "name")},
                                                     {"domain", text_of(principal, "domain")}}},
                                   {"type", text_of(principal, "type")}}}};
}

bj::object object_or_empty(const std::string& document) {
  return json::parsed_object(document, body_bytes_max).value_or(bj::object());
}

bool fits(const profile_filter& wanted, const std::string& id, const bj::object& kept) {
  const auto* const who = kept.if_contains("principal");
  return lets_pass(wanted.ids, id) && lets_pass(wanted.issuers, text_of(kept, "issuer")) &&
         (wanted.principals.empty() ||
          (who != nullptr && who->is_object() && lets_pass(wanted.principals, who->get_object())));
}

/// The caller did nothing wrong if a node does not know this coordinator.
error refusal_of_node(const error& e) {
  if (e.code != errc::unauthenticated && e.code != errc::token_invalid && e.code != errc::forbidden)
    return e;
  return field_error(errc::io_failure, "cluster",
                     "the trust authority does not take this coordinator's word: it needs what GET "
                     "/principal says as a consumer principal: " +
                         e.message);
}

/// The key providers that a trusted cluster may use, of the first of its key provider services that
/// answers.
async<reply> list_key_providers(const rooms& in, std::string cluster) {
  CUSTOS_CO_CHECK(in.known->cluster(cluster, cluster_type::trusted));
  std::vector<member> services;
  for (const auto& id : in.known->desired(cluster).kms)
    if (const auto s = in.known->service(service_type::kms, id)) {
      member one{id, "", "https://" + s->hostname + ":" + std::to_string(s->port), ""};
      for (const auto& pem : s->trusted_ca)
        one.certificate += pem;
      services.push_back(std::move(one));
    }
  if (services.empty())
    co_return field_error(errc::unavailable, "cluster",
                          "the cluster uses no key provider service yet");
  CUSTOS_CO_TRY(const auto token, token_of(*in.own, in.now()));
  http::call get("GET", "/keys/v1/admin/providers");
  get.headers.push_back({"Authorization", "Bearer " + token});
  const auto body = co_await in.calls.any(nullptr, std::move(services), std::move(get));
  if (!body)
    co_return refusal_of_node(body.failure());
  const auto answer = object_or_empty(*body);
  const auto* const list = answer.if_contains("providers");
  if (list == nullptr || !list->is_array())
    co_return make_error(errc::internal, "unexpected answer of a node: expected key providers");
  co_return *list;
}

bj::object principal_info(const kept_object& one) {
  const auto kept = object_or_empty(one.document);
  auto info = principal_summary(one.name, kept);
  const auto* const chains = kept.if_contains("certificates");
  info["certificates"] = chains == nullptr ? bj::value(bj::array()) : *chains;
  info["health"] = health_of(one.details);
  if (auto messages = messages_of(one.details); !messages.empty())
    info["message"] = std::move(messages.front());
  return info;
}

} // namespace

void add_principal_operations(operations& to, const rooms& in) {
  to.change({"POST", principals_path, principals_service + ".create", p::manage_attesting_sso,
             "Adds a consumer principal, which may read the health of the services", 201},
            read_create_spec, [](call& c, const new_profile& spec) -> async<reply> {
              const auto created = co_await c.nodes.create(principals_kind, spec.id, spec.document);
              if (!created && created.failure().code == errc::already_exists)
                co_return field_error(errc::already_exists, "issuer",
                                      "there is a profile for the issuer");
              CUSTOS_CO_CHECK(created);
              co_return reply(spec.id);
            });
  to.survey({"POST", principals_path + "?action=query", principals_service + ".list",
             p::read_attesting_sso, "All consumer principals"},
            read_filter, [](call& c, const profile_filter& wanted) -> async<reply> {
              CUSTOS_CO_TRY(const auto seen, co_await c.nodes.read_all(principals_kind));
              bj::array list;
              for (const auto& one : seen.objects)
                if (const auto kept = object_or_empty(one.document); fits(wanted, one.name, kept))
                  list.push_back(principal_summary(one.name, kept));
              co_return list;
            });
  to.read({"GET", principals_path + "/{name}", principals_service + ".get", p::read_attesting_sso,
           "One consumer principal, with its certificates"},
          [](call& c) -> async<reply> {
            CUSTOS_CO_TRY(const auto seen, co_await c.nodes.read_all(principals_kind));
            CUSTOS_CO_TRY(const auto one, seen.named(c.at("name"), "profile"));
            co_return principal_info(one);
          });
  to.change({"DELETE", principals_path + "/{name}", principals_service + ".delete",
             p::manage_attesting_sso, "Removes a consumer principal from every node"},
            [](call& c) { return c.nodes.erase(principals_kind, c.at("name")); });
  to.read({"GET", "/vcenter/trusted-infrastructure/principal", "", p::read_sts_info,
           "The name and the certificates by which trust authorities know this coordinator"},
          [&in](call&) -> async<reply> { co_return json_of(*in.own); });
  to.read({"GET", "/custos/v1/trusted-clusters/{cluster}/key-providers", "", p::read_kms_trust,
           "Lists the key providers of the trust authority that a trusted cluster uses"},
          [&in](call& c) { return list_key_providers(in, c.at("cluster")); });
}

} // namespace custos::coordinator

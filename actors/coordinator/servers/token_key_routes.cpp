// The keys that a trust authority cluster signs tokens with: made on one node, which seals the
// private key under the cluster's data key; written to every node.

#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/config_commands.hpp"
#include "messages/configuration/editable.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

constexpr std::size_t token_key_bytes_max = 64U << 10U;
const std::string token_keys_path =
    "/custos/v1/trust-authority-clusters/{cluster}/attestation/token-keys";
const std::string token_keys_service = "custos.attestation:TokenKeys";
/// The search for primes takes a random time, which on a busy node exceeds that of other calls.
constexpr std::chrono::seconds rsa_generation_time{10};

/// Returns the extra time that a node needs to make the key that this request asks for.
std::chrono::seconds key_generation_time(std::string_view request) {
  const auto wanted = json::parsed_object(request);
  const auto algorithm = wanted ? json::text_of(*wanted, "algorithm") : std::string();
  return algorithm == "PS256" || algorithm == "RS256" ? rsa_generation_time
                                                      : std::chrono::seconds(0);
}

struct made_key {
  std::string kid;
  std::string document;
};

/// The answer of a node that made a key.
result<made_key> made_of(const std::string& body) {
  auto answer = json::parse_object(body, token_key_bytes_max);
  auto kid = answer ? answer->string("name", 128) : result<std::string>(answer.failure());
  auto document = answer ? answer->child("object") : result<json::object>(answer.failure());
  if (!kid || !document || !is_object_name(*kid))
    return make_error(errc::internal, "unexpected answer of a node: expected a token key");
  return made_key{*std::move(kid), document->text()};
}

/// Where a key stands in its life.
const char* state_of(const token_key& key, std::int64_t now) {
  if (now >= key.expires)
    return "expired";
  if (now >= key.signs_until)
    return "verifies";
  return now >= key.signs_from ? "signs" : "published";
}

/// What is told of a key: all but its private half.
bj::object told_of(const std::string& name, const std::string& document, std::int64_t now,
                   const findings& details) {
  boost::system::error_code failed;
  const auto parsed = bj::parse(document, failed);
  bj::object out{{"kid", name}};
  if (const auto* const o = parsed.if_object()) {
    for (const auto* const member :
         {"algorithm", "signs_from", "signs_until", "expires", "public_key"})
      if (const auto* const found = o->if_contains(member))
        out[member] = *found;
    out["state"] = state_of(cluster::decode_object<token_key>(*o), now);
  }
  out["health"] = health_of(details);
  out["details"] = messages_of(details);
  return out;
}

} // namespace

void add_token_key_operations(operations& to, const rooms& in) {
  to.read({"GET", token_keys_path, token_keys_service + ".list", p::read_sts_info,
           "Lists the keys that sign tokens, with the state of each"},
          [&in](call& c) -> async<reply> {
            CUSTOS_CO_TRY(const auto seen, co_await c.nodes.read_all("token-keys"));
            bj::array list;
            for (const auto& one : seen.objects)
              list.push_back(told_of(one.name, one.document, in.now(), one.details));
            co_return list;
          });
  to.change(
      {"POST", token_keys_path, token_keys_service + ".rotate",
       p::configure_token_conversion_policy,
       "Creates a token key for all nodes, which is published immediately and signs from "
       "`signs_from` on",
       201},
      [](std::string_view body) {
        return json::parse_object(body.empty() ? "{}" : body, token_key_bytes_max);
      },
      [](call& c, const json::object& asked) -> async<reply> {
        const http::call make("POST", "/attestation/v1/admin/token-keys", asked.text());
        const auto extra_time = key_generation_time(asked.text());
        CUSTOS_CO_TRY(const auto answer, co_await c.nodes.ask_one(make, extra_time));
        CUSTOS_CO_TRY(const auto made, made_of(answer));
        co_return co_await created(c.nodes, "token-keys", made.kid, made.document);
      });
  to.change({"DELETE", token_keys_path + "/{name}", token_keys_service + ".forget",
             p::configure_token_conversion_policy,
             "Deletes a token key on every node, which invalidates the tokens that it has signed"},
            [](call& c) { return c.nodes.erase("token-keys", c.at("name")); });
}

} // namespace custos::coordinator

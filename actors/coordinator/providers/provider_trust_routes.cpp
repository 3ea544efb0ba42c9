// The trusted connection between a trusted key provider and its key servers: the certificates of
// the servers, and the user's password. Client certificates: client_certificate_routes.cpp.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/filter.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/providers/provider_documents.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/json/json.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

constexpr std::size_t answered_servers_max = 64;
constexpr std::size_t certificates_max = 32; // as nodes take

/// The certificates of key servers that a provider's document trusts.
std::vector<crypto::certificate> trusted_of(const key_provider& provider) {
  std::vector<crypto::certificate> out;
  for (const auto& pem : provider.trusted_peer_certificates)
    if (auto read = crypto::certificates_from_pem(as_bytes(pem)); read)
      out.insert(out.end(), read->begin(), read->end());
  return out;
}

/// As a node judges a key server: its own certificate is trusted, or its chain leads to one that
/// is.
bool is_trusted(std::vector<crypto::certificate> chain,
                const std::vector<crypto::certificate>& trusted, std::int64_t now) {
  const auto leaf = chain.front();
  chain.erase(chain.begin());
  if (std::any_of(trusted.begin(), trusted.end(),
                  [&leaf](const auto& one) { return one.der() == leaf.der(); }))
    return true;
  crypto::verify_options options;
  options.use = crypto::purpose::tls_server;
  options.now = now;
  return crypto::verify_chain(leaf, chain, trusted, options).ok();
}

/// ti.tac.kms.providers:CurrentPeerCertificates.FilterSpec.
struct peer_filter {
  wanted_set servers, trusted;
};

result<peer_filter> peer_filter_of(const call& c) {
  const auto& r = c.request;
  CUSTOS_CHECK(check_parameters(r, {"server_names", "trusted"}));
  peer_filter out;
  CUSTOS_TRY(out.servers, wanted_in(r, "server_names"));
  CUSTOS_TRY(out.trusted, wanted_in(r, "trusted", {"true", "false"}));
  return out;
}

/// The answer of a node as list<ti.tac.kms.providers:CurrentPeerCertificates.Summary>.
result<bj::array> presented_of(const std::string& body, const peer_filter& filter,
                               const std::vector<crypto::certificate>& trusted, std::int64_t now) {
  CUSTOS_TRY(auto answer, json::parse_object(body, body_bytes_max));
  CUSTOS_TRY(const auto items, answer.array("peer_certificates", answered_servers_max));
  bj::array out;
  for (const auto& item : items) {
    CUSTOS_TRY(auto one, item.as_object());
    CUSTOS_TRY(const auto server, one.string("server", text_bytes_max));
    CUSTOS_TRY(const auto pem, one.string("pem", pem_bytes_max));
    CUSTOS_TRY(const auto why, one.string("error", pem_bytes_max));
    const auto chain = crypto::certificates_from_pem(as_bytes(pem));
    const bool presents = chain && !chain->empty();
    const bool is_good = presents && is_trusted(*chain, trusted, now);
    if (!filter.servers.takes(server) || !filter.trusted.takes(is_good ? "true" : "false"))
      continue;
    std::vector<std::string> complaints;
    if (!why.empty())
      complaints.emplace_back(server).append(": ").append(why);
    bj::object summary{
        {"server_name", server}, {"error_messages", messages_of(complaints)}, {"trusted", is_good}};
    // Its own alone, without the chain: as it is, it can be among the trusted ones.
    if (presents)
      summary["certificate"] = chain->front().pem();
    out.push_back(std::move(summary));
  }
  return out;
}

/// The password, a JSON string, as a node's seal-password takes it; whether it is one is judged
/// there.
result<crypto::secret_bytes> take_password(call& c) {
  crypto::wiped_text whole("{\"password\":");
  whole.append(c.request.body).append("}");
  return crypto::secret_bytes(as_bytes(whole));
}

async<> set_password(call& c, const crypto::secret_bytes& body) {
  const auto provider = c.at("provider");
  CUSTOS_CO_TRY(const auto text,
                co_await c.nodes.ask_one({"POST", provider_admin_path(provider, "seal-password"),
                                          as_text(body.reveal_secret())}));
  CUSTOS_CO_TRY(auto answer, json::parse_object(text, body_bytes_max));
  CUSTOS_CO_TRY(const auto sealed, answer.string("sealed_password", body_bytes_max));
  co_return co_await edit_stored<key_provider>(c.nodes, provider, [&sealed](auto& edited) {
    edited.set_verbatim(&key_provider::password, bj::string(sealed));
  });
}

using trusted_update = std::optional<std::vector<std::string>>;

/// ti.tac.kms.providers:TrustedPeerCertificates.UpdateSpec; nothing: they stay as they are.
result<trusted_update> trusted_update_of(std::string_view body) {
  CUSTOS_TRY(auto spec, json::parse_object(body, body_bytes_max));
  const bool given = spec.has("certificates");
  CUSTOS_TRY(const auto items, spec.array("certificates", certificates_max, true));
  CUSTOS_CHECK(spec.finish());
  std::vector<std::string> list;
  for (const auto& item : items) {
    CUSTOS_TRY(const auto pem, item.as_string(pem_bytes_max));
    list.emplace_back(pem);
  }
  return given ? std::optional(std::move(list)) : std::nullopt;
}

async<reply> read_presented(const rooms& in, call& c, const peer_filter& filter) {
  const auto provider = c.at("provider");
  CUSTOS_CO_TRY(const auto stored, co_await read_provider(c.nodes, provider));
  CUSTOS_CO_TRY(const auto body, co_await c.nodes.ask_one(
                                     {"GET", provider_admin_path(provider, "peer-certificates")}));
  CUSTOS_CO_TRY(const auto list, presented_of(body, filter, trusted_of(stored), in.now()));
  co_return list;
}

} // namespace

void add_provider_trust_operations(operations& to, const rooms& in) {
  const auto certificates = providers_path + "/{provider}/peer-certs";
  const std::string service = "ti.tac.kms.providers:";
  to.read({"GET", certificates + "/current", service + "CurrentPeerCertificates.list",
           p::read_kms_trust, "The certificates that the key servers currently send"},
          peer_filter_of,
          [&in](call& c, const peer_filter& filter) { return read_presented(in, c, filter); });
  to.read(
      {"GET", certificates + "/trusted", service + "TrustedPeerCertificates.get", p::read_kms_trust,
       "The trusted certificates of the key servers"},
      [](call& c) -> async<reply> {
        CUSTOS_CO_TRY(const auto stored, co_await read_provider(c.nodes, c.at("provider")));
        co_return bj::object{{"certificates", bj::value_from(stored.trusted_peer_certificates)}};
      });
  to.change({"PATCH", certificates + "/trusted", service + "TrustedPeerCertificates.update",
             p::manage_kms_trust, "Replaces the trusted certificates of the key servers"},
            trusted_update_of, [](call& c, const trusted_update& list) {
              return edit_stored<key_provider>(c.nodes, c.at("provider"), [&list](auto& provider) {
                // Even an empty list goes to the nodes, which refuse it for a native provider.
                if (list)
                  provider.set_verbatim(&key_provider::trusted_peer_certificates,
                                        bj::value_from(*list));
              });
            });
  to.change_secretly(
      {"PUT", providers_path + "/{provider}/credential", service + "Credential.set",
       p::manage_kms_trust,
       "Sets the password of the provider's user at its key servers; a node seals it "
       "first"},
      take_password, set_password);
}

} // namespace custos::coordinator

// The client certificate of a key provider: generated, requested or uploaded. The first one is used
// at once; whatever comes later stands beside it as the next one, which nodes use as soon as the
// key servers take it, until it is promoted or dropped.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/changes/guard.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/fan_out/answered_document.hpp"
#include "actors/coordinator/providers/provider_preparation.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/quoted.hpp"
#include "messages/protocol/service_reports.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

const std::string certificate_path =
    "/vcenter/trusted-infrastructure/trust-authority-clusters/{cluster}/kms/providers/{provider}/"
    "client-certificate";
const std::string own_path = "/custos/v1/trust-authority-clusters/{cluster}/kms/providers/"
                             "{provider}/client-certificate";

using edited_provider = cluster::editable<key_provider>;

// Only nodes can open private keys, so their sealed texts are passed on verbatim.
constexpr auto current_key = &key_provider::client_private_key;
constexpr auto next_key = &key_provider::next_client_private_key;
constexpr std::string_view answered_key = "sealed_client_private_key";

std::string sealed_text(const edited_provider& provider, sealed_secret key_provider::*key) {
  const auto value = provider.verbatim(key);
  return value.is_string() ? std::string(value.get_string()) : std::string();
}

error no_next() {
  return field_error(errc::not_found, "next_client_certificate",
                     "the provider has no client certificate that follows the present one");
}

/// A new key pair, beside the present one if there is one that is complete.
void set_identity(edited_provider& provider, const std::string& pem, const std::string& sealed) {
  if (provider->client_certificate.empty()) {
    provider->client_certificate = pem;
    if (pem.empty()) // The empty text stands for the certificate that has been requested.
      provider.set_verbatim(&key_provider::client_certificate, "");
    provider.set_verbatim(current_key, bj::string(sealed));
    return;
  }
  provider->next_client_certificate = pem;
  provider.set_verbatim(next_key, bj::string(sealed));
}

/// A request is kept as long as a private key waits for its certificate: the one it is for.
void forget_answered_request(edited_provider& provider) {
  const bool waits =
      provider->client_certificate.empty()
          ? !sealed_text(provider, current_key).empty()
          : !sealed_text(provider, next_key).empty() && provider->next_client_certificate.empty();
  if (!waits)
    provider->client_certificate_request.clear();
}

/// The private keys that a certificate may be for, newest first.
std::vector<std::string> sealed_keys_of(const edited_provider& provider) {
  std::vector<std::string> out;
  for (const auto key : {next_key, current_key})
    if (auto sealed = sealed_text(provider, key); !sealed.empty())
      out.push_back(std::move(sealed));
  return out;
}

void erase_next_identity(edited_provider& provider) {
  provider->next_client_certificate.clear();
  provider.set_verbatim(next_key, nullptr);
}

result<void> promote_next(edited_provider& provider) {
  if (provider->next_client_certificate.empty())
    return no_next();
  provider->client_certificate = provider->next_client_certificate;
  provider.set_verbatim(current_key, provider.verbatim(next_key));
  erase_next_identity(provider);
  return {};
}

/// Which of the sealed private keys the certificate is for: a node can open them.
async<std::string> matching_key(const cluster_nodes& nodes, std::string provider, std::string pem,
                                std::vector<std::string> sealed) {
  const bj::object body{{"certificate", pem},
                        {"sealed_client_private_keys", bj::array(sealed.begin(), sealed.end())}};
  CUSTOS_CO_TRY(const auto text,
                co_await nodes.ask_one({"POST", provider_admin_path(provider, "match-private-key"),
                                        bj::serialize(body)}));
  CUSTOS_CO_TRY(auto answer, json::parse_object(text, body_bytes_max));
  CUSTOS_CO_TRY(const auto index,
                answer.integer("index", 0, static_cast<std::int64_t>(sealed.size()) - 1));
  co_return sealed.at(static_cast<std::size_t>(index));
}

/// By the nodes' status; empty when all use the next certificate.
std::string nodes_not_using_next(const target_outcomes& outcomes) {
  std::string out;
  for (const auto& o : outcomes) {
    const auto status = answered_document<protocol::provider_health>(o, body_bytes_max);
    const bool uses_next = status && status->client_certificate == "next";
    if (!uses_next)
      out.append(out.empty() ? "" : ", ").append(o.target);
  }
  return out;
}

/// A new key pair takes the place of one that waits to be used, which is then gone.
async<> consent_to_new_identity(const cluster_nodes& nodes, const std::string& name,
                                const edited_provider& provider) {
  if (sealed_text(provider, provider->client_certificate.empty() ? current_key : next_key).empty())
    co_return result<void>();
  co_return co_await require_consent(
      nodes, "This deletes the private key of the pending request or next client certificate of " +
                 name + ".");
}

/// Returns the sealed key of the current or the next certificate if that is `pem`, or else nothing.
std::string sealed_key_of(const edited_provider& provider, const std::string& pem) {
  const auto chain = crypto::certificates_from_pem(as_bytes(pem));
  if (!chain || chain->empty())
    return {};
  std::string stored_form;
  for (const auto& certificate : *chain)
    stored_form += certificate.pem();
  if (stored_form == provider->client_certificate)
    return sealed_text(provider, current_key);
  return stored_form == provider->next_client_certificate ? sealed_text(provider, next_key) : "";
}

/// Returns whether there is a next key pair, and notes it in the answer if there is none.
async<bool> has_next_identity(call& c) {
  const auto name = c.at("provider");
  CUSTOS_CO_TRY(const auto document, co_await provider_to_change(c.nodes, name));
  if (!sealed_text(edited_provider(document), next_key).empty())
    co_return true;
  c.run->change().remarks.notes.push_back(name +
                                          " has no next client certificate. Nothing has changed.");
  co_return false;
}

/// Has a node make a key pair, with a certificate or a request for one.
async<reply> make_client_key(call& c, bool csr) {
  const auto provider = c.at("provider");
  CUSTOS_CO_TRY(const auto document, co_await provider_to_change(c.nodes, provider));
  const edited_provider stored(document);
  CUSTOS_CO_CHECK(co_await consent_to_new_identity(c.nodes, provider, stored));
  const bj::object body{{"csr", csr}};
  CUSTOS_CO_TRY(const auto text, co_await c.nodes.ask_one(
                                     {"POST", provider_admin_path(provider, "client-certificate"),
                                      bj::serialize(body)}));
  CUSTOS_CO_TRY(auto made, json::parse_object(text, body_bytes_max));
  CUSTOS_CO_TRY(const auto pem, made.string("pem", pem_bytes_max));
  CUSTOS_CO_TRY(const auto sealed, made.string(answered_key, pem_bytes_max));
  const auto add_key_pair = [&](edited_provider& edited) {
    set_identity(edited, csr ? std::string() : pem, sealed);
    if (csr)
      edited->client_certificate_request = pem;
    forget_answered_request(edited);
  };
  CUSTOS_CO_CHECK(co_await edit_stored<key_provider>(c.nodes, provider, add_key_pair));
  if (!csr)
    co_return reply();
  co_return bj::object{{"csr", pem}};
}

/// What a request sets: a certificate, perhaps with its private key.
struct given_certificate {
  std::string pem;
  crypto::secret_bytes private_key; ///< empty: a node made it before
};

result<given_certificate> take_certificate(call& c) {
  CUSTOS_TRY(auto spec, json::parse_secret_object(c.request.body, body_bytes_max));
  given_certificate out;
  CUSTOS_TRY(out.pem, spec.string("certificate", pem_bytes_max));
  if (spec.has("private_key")) {
    CUSTOS_TRY(out.private_key, spec.secret_string("private_key", pem_bytes_max));
  }
  CUSTOS_CHECK(spec.finish());
  return out;
}

/// Sets the certificate of a key pair that a node made for the provider before.
async<> set_issued_certificate(call& c, const std::string& pem) {
  const auto provider = c.at("provider");
  CUSTOS_CO_TRY(const auto document, co_await c.nodes.read("key-providers", provider));
  const auto keys = sealed_keys_of(edited_provider(document));
  if (keys.empty())
    co_return field_error(errc::invalid_argument, "/private_key",
                          "expected the certificate's private key: no request was made for this "
                          "provider");
  CUSTOS_CO_TRY(const auto sealed, co_await matching_key(c.nodes, provider, pem, keys));
  const auto add_certificate = [&](edited_provider& edited) -> result<void> {
    if (sealed_text(edited, next_key) == sealed)
      edited->next_client_certificate = pem;
    else if (sealed_text(edited, current_key) == sealed)
      edited->client_certificate = pem;
    else
      return make_error(errc::revision_conflict, "another key was made meanwhile");
    forget_answered_request(edited);
    return {};
  };
  co_return co_await edit_stored<key_provider>(c.nodes, provider, add_certificate);
}

/// Sets a certificate and its private key, which a node seals first.
async<> set_uploaded_pair(call& c, const given_certificate& given) {
  const auto provider = c.at("provider");
  http::call seal("POST", provider_admin_path(provider, "seal-private-key"), "{\"private_key\":");
  json::append_quoted(seal.body, as_text(given.private_key.reveal_secret()));
  seal.body.append("}");
  CUSTOS_CO_TRY(const auto text, co_await c.nodes.ask_one(std::move(seal)));
  CUSTOS_CO_TRY(auto answer, json::parse_object(text, body_bytes_max));
  CUSTOS_CO_TRY(const auto sealed, answer.string(answered_key, pem_bytes_max));
  CUSTOS_CO_CHECK(
      co_await matching_key(c.nodes, provider, given.pem, std::vector<std::string>(1, sealed)));
  CUSTOS_CO_TRY(const auto document, co_await provider_to_change(c.nodes, provider));
  const edited_provider stored(document);
  if (const std::vector<std::string> known(1, sealed_key_of(stored, given.pem));
      !known.front().empty()) {
    // An upload still repairs a stored key that the nodes cannot open.
    const auto same = co_await matching_key(c.nodes, provider, given.pem, known);
    if (same)
      co_return result<void>();
  }
  CUSTOS_CO_CHECK(co_await consent_to_new_identity(c.nodes, provider, stored));
  co_return co_await edit_stored<key_provider>(c.nodes, provider, [&](edited_provider& edited) {
    set_identity(edited, given.pem, sealed);
    forget_answered_request(edited);
  });
}

async<> promote(call& c, bool force) {
  const auto provider = c.at("provider");
  CUSTOS_CO_TRY(const bool has_next, co_await has_next_identity(c));
  if (!has_next)
    co_return result<void>();
  if (!force) {
    auto said = co_await c.nodes.ask_all({"GET", provider_admin_path(provider, "status")});
    if (const auto who = nodes_not_using_next(said); !who.empty()) {
      c.targets = std::move(said);
      co_return make_error(errc::unavailable,
                           "the next client certificate has not worked at these nodes yet: " + who);
    }
  }
  CUSTOS_CO_CHECK(
      co_await require_consent(c.nodes, "This deletes the current client certificate of " +
                                            provider + " and its private key."));
  co_return co_await edit_stored<key_provider>(c.nodes, provider, promote_next);
}

result<bool> force_of(std::string_view body) {
  CUSTOS_TRY(auto spec, json::parse_object(body.empty() ? "{}" : body, body_bytes_max));
  CUSTOS_TRY(const auto force, spec.optional_boolean("force"));
  CUSTOS_CHECK(spec.finish());
  return force.value_or(false);
}

result<void> drop_next(edited_provider& provider) {
  if (sealed_text(provider, next_key).empty())
    return no_next();
  erase_next_identity(provider);
  forget_answered_request(provider);
  return {};
}

async<> discard_next(call& c) {
  const auto provider = c.at("provider");
  CUSTOS_CO_TRY(const bool has_next, co_await has_next_identity(c));
  if (!has_next)
    co_return result<void>();
  CUSTOS_CO_CHECK(co_await require_consent(c.nodes, "This deletes the next client certificate of " +
                                                        provider + " and its private key."));
  co_return co_await edit_stored<key_provider>(c.nodes, provider, drop_next);
}

async<reply> read_certificate(const cluster_nodes& nodes, std::string provider) {
  CUSTOS_CO_TRY(const auto stored, co_await read_provider(nodes, provider));
  const auto& pem = stored.client_certificate;
  if (pem.empty())
    co_return field_error(errc::not_found, "client_certificate",
                          "the provider has no client certificate yet");
  // The one made or set last: it is what a key server has to learn.
  const auto& next = stored.next_client_certificate;
  if (next.empty())
    co_return bj::object{{"certificate", pem}};
  co_return bj::object{{"certificate", next}, {"custos", bj::object{{"certificate_before", pem}}}};
}

async<reply> read_request(const cluster_nodes& nodes, std::string provider) {
  CUSTOS_CO_TRY(const auto stored, co_await read_provider(nodes, provider));
  const auto& pem = stored.client_certificate_request;
  if (pem.empty())
    co_return field_error(errc::not_found, "csr", "no request waits for its certificate");
  co_return bj::object{{"csr", pem}};
}

} // namespace

void add_client_certificate_operations(operations& to, const rooms&) {
  const std::string service = "ti.tac.kms.providers:ClientCertificate";
  const std::string csr = "ti.tac.kms.providers.client_certificate:Csr";
  to.change({"POST", certificate_path, service + ".create", p::manage_kms_trust,
             "Generates a self-signed client certificate", 201},
            [](call& c) { return make_client_key(c, false); });
  to.change({"POST", certificate_path + "/csr", csr + ".create", p::manage_kms_trust,
             "Generates a certificate signing request", 201},
            [](call& c) { return make_client_key(c, true); });
  to.read({"GET", certificate_path, service + ".get", p::read_kms_trust,
           "The newest client certificate, and the previous one while it is still in use"},
          [](call& c) { return read_certificate(c.nodes, c.at("provider")); });
  to.read({"GET", certificate_path + "/csr", csr + ".get", p::read_kms_trust,
           "The pending certificate signing request"},
          [](call& c) { return read_request(c.nodes, c.at("provider")); });
  to.change_secretly({"PATCH", certificate_path, service + ".update", p::manage_kms_trust,
                      "Sets the client certificate; a node seals its private key if one is given"},
                     take_certificate, [](call& c, const given_certificate& given) {
                       return given.private_key.empty() ? set_issued_certificate(c, given.pem)
                                                        : set_uploaded_pair(c, given);
                     });
  const std::string ours = "custos.kms.providers:ClientCertificate";
  to.change(
      {"POST", own_path + "/promote", ours + ".promote", p::manage_kms_trust,
       "Replaces the current client certificate with the next one, once every node has used that"},
      force_of, [](call& c, const bool& force) { return promote(c, force); });
  to.change({"DELETE", own_path + "/next", ours + ".drop-next", p::manage_kms_trust,
             "Discards the next client certificate, or the request for one"},
            discard_next);
}

} // namespace custos::coordinator

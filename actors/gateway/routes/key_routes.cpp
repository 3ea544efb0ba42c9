// Routes of the node API that release and wrap keys. Who asks is judged by the gate of the Key
// Provider Service, which gets the bearer token and the key of the TLS connection as they are.

#include "actors/gateway/node_api.hpp"
#include "actors/gateway/serving/authorization.hpp"
#include "adapters/jose/jose.hpp"
#include "messages/protocol/document.hpp"
#include "messages/protocol/gateway/key_wire.hpp"
#include "messages/protocol/gateway/login_wire.hpp"
#include "messages/protocol/gateway/wire.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"
#include "messages/protocol/software/upload.hpp"

#include <type_traits>

namespace custos::gateway {

namespace {

/// A larger body is parsed only after the gate has accepted the caller's token.
constexpr std::size_t anonymous_body_bytes_max = 64U << 10U;

/// "Authorization: Bearer <token>" (RFC 6750, 2.1) and the TLS key of the connection.
key_caller key_caller_of(const http::request& request) {
  key_caller caller;
  const auto token = credentials_of(request.header_value("Authorization"), "Bearer");
  if (token && token->size() <= jose::token_bytes_max)
    caller.token = *token;
  if (request.peer)
    caller.tls_client_spki = request.peer.spki_der();
  caller.remote = request.remote;
  if (const auto label = request.header_value(keyprovider::key_label_header);
      label.size() <= keyprovider::encoded_key_label_bytes_max)
    caller.label = label;
  return caller;
}

} // namespace

/// Decoded from the body, judged by the gate.
template <class Request, class Answer>
void node_api::add_key_call(const std::string& verb, std::string summary,
                            result<Request> (*decode)(std::string_view),
                            std::string (*encode)(const Answer&)) {
  const auto serve = [this, decode, encode](const routed_request& r,
                                            const http::responder& respond) -> result<void> {
    CUSTOS_TRY(auto request, decode(r.request.body));
    request.caller = key_caller_of(r.request);
    request.provider = r.path.at("provider");
    return ask(std::move(request), answer_with<Answer>(respond, encode));
  };
  add_service(
      "POST", "/keys/v1/providers/{provider}/" + verb, std::move(summary),
      [this, serve](const routed_request& r, const http::responder& respond) -> result<void> {
        // Only rewrap accepts large bodies. The other decoders refuse them without parsing.
        if (!std::is_same_v<Request, rewrap_keys> ||
            r.request.body.size() <= anonymous_body_bytes_max)
          return serve(r, respond);
        // Listing the providers needs nothing but a valid token. Its rate limit comes after that.
        callback<std::vector<provider_status>> then =
            [serve, r, respond](result<std::vector<provider_status>> listed) {
              if (!listed && listed.failure().code != errc::rate_limited)
                return respond(http::problem(listed.failure()));
              if (const auto served = serve(r, respond); !served)
                respond(http::problem(served.failure()));
            };
        return ask(list_providers{key_caller_of(r.request), "key.rewrap"}, std::move(then));
      });
}

void node_api::add_key_routes() {
  add_service("GET", "/keys/v1/providers", "The providers that the bearer's token may use",
              [this](const routed_request& r, const http::responder& respond) {
                return ask(list_providers{key_caller_of(r.request)},
                           answer_with<std::vector<provider_status>>(respond, encode_providers));
              });
  add_key_call("generate",
               "Creates a key, and returns it as a ciphertext and as a JWE for the transport key",
               decode_generate, encode_generated);
  add_key_call("decrypt", "Returns the key in a ciphertext as a JWE for the transport key",
               decode_decrypt, encode_decrypted);
  add_key_call("encrypt", "Returns the ciphertext of a key that the host supplies as a JWE",
               decode_encrypt, encode_encrypted);
  add_key_call("rewrap", "Wraps up to 1,000 ciphertexts again with the current primary key",
               decode_rewrap, encode_rewrapped);
  add_key_call("report", "Verifies up to 1,000 ciphertexts and adds them to the register of keys",
               decode_report, encode_rewrapped);
  add_service("POST", keyprovider::own_keys_path,
              "The bearer's own entries in the register of keys, by file or context",
              [this](const routed_request& r, const http::responder& respond) -> result<void> {
                const auto query = json::parsed_object(r.request.body, anonymous_body_bytes_max);
                if (!query)
                  return make_error(errc::malformed,
                                    "expected a JSON object with file, context or group");
                ports_.key_register.find_own(key_caller_of(r.request),
                                             protocol::decode<keyprovider::own_key_query>(*query),
                                             answer_with<std::string>(respond, std::identity()));
                return {};
              });
  add_service(
      "POST", std::string(protocol::uploads_path) + "{call}",
      "Receives a package and its signed index from a host; {call} is missing, offer or part",
      [this](const routed_request& r, const http::responder& respond) -> result<void> {
        if (r.request.body.size() > protocol::upload_body_bytes_max)
          return make_error(errc::too_large, "expected a body of at most 1 MiB");
        ports_.upload(
            {key_caller_of(r.request), r.path.at("call"), std::string(r.request.body.view())},
            answer_with<std::string>(respond, std::identity()));
        return {};
      });
  add_service("POST", login_tokens_path,
              "Issues a short-lived token with which the host logs in to another service",
              [this](const routed_request& r, const http::responder& respond) -> result<void> {
                CUSTOS_TRY(auto request, decode_login_request(r.request.body));
                request.caller = key_caller_of(r.request);
                return ask(std::move(request),
                           answer_with<login_token_issued>(respond, encode_login_token));
              });
  add("GET", "/keys/v1/encryption-key", access::open,
      "The public key to which hosts encrypt the keys that they supply (RFC 7517)",
      [this](const routed_request&) { return ports_.keys->encryption_key(); });
  add("GET", "/keys/v1/admin/providers/{provider}/uses", access::auditor,
      "How often this node has used each primary key, and when it last did",
      [this](routed_request& r, const http::responder& respond) -> result<void> {
        const auto provider = r.path.at("provider");
        const auto done = answer_with<std::string>(respond, std::identity());
        ports_.key_register.count(provider, [this, provider, done](const auto& counted) {
          done(counted ? ports_.keys->uses_of(provider, *counted) : counted.failure());
        });
        return {};
      });
}

} // namespace custos::gateway

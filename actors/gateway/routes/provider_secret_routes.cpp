// What a node seals, makes or judges for the objects of key providers: nothing here is stored, and
// nothing secret is answered in clear.

#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/configuration_wire.hpp"
#include "adapters/json/json.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

namespace {

namespace bj = boost::json;

constexpr std::size_t secrets_body_bytes_max = 1U << 20U;
constexpr std::size_t password_bytes_max = 4096;
constexpr std::size_t private_key_pem_bytes_max = 65536;
constexpr std::size_t certificate_pem_bytes_max = 65536;
constexpr std::size_t sealed_key_bytes_max = 16384;
constexpr std::size_t sealed_keys_max = 4;
const std::string base = "/keys/v1/admin/providers/{provider}";

struct match_question {
  std::string certificate;
  std::vector<bytes> sealed_keys;
};

result<match_question> match_question_of(std::string_view body) {
  match_question out;
  CUSTOS_TRY(auto o, json::parse_object(body, secrets_body_bytes_max));
  CUSTOS_TRY(out.certificate, o.string("certificate", certificate_pem_bytes_max));
  CUSTOS_TRY(const auto items, o.array("sealed_client_private_keys", sealed_keys_max));
  for (std::size_t i = 0; i < items.size(); ++i) {
    CUSTOS_TRY(const auto text, items[i].as_string(sealed_key_bytes_max));
    auto sealed = crypto::from_base64url(text);
    if (!sealed)
      return field_error(errc::invalid_argument,
                         o.path() + "/sealed_client_private_keys/" + std::to_string(i),
                         "expected base64url: " + sealed.failure().message);
    out.sealed_keys.push_back(*std::move(sealed));
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

/// The only member of a body of at most `body_bytes_max`.
result<crypto::secret_bytes> secret_of(crypto::wiped_text& body, std::size_t body_bytes_max,
                                       const char* member, std::size_t bytes_max) {
  // Whether it parses or not: what was sent here is a secret.
  auto o = json::parse_secret_object(body, body_bytes_max);
  body.clear();
  if (!o)
    return o.failure();
  CUSTOS_TRY(auto secret, o->secret_string(member, bytes_max));
  CUSTOS_CHECK(o->finish());
  return secret;
}

} // namespace

void node_api::add_provider_secret_routes() {
  add("POST", base + "/native-key", access::administrator,
      "Creates a primary key for a native provider, and returns it sealed",
      [this](const routed_request& r) -> result<http::response> {
        r.records_itself();
        const auto& provider = r.path.at("provider");
        const auto made = is_object_name(provider) ? ports_.keys->new_native_key(provider)
                                                   : field_error(errc::invalid_argument, "provider",
                                                                 "expected the name of a provider");
        auto record = record_of(r, "provider.make_native_key", provider).ended(made);
        if (made)
          record.detail = "primary-key=" + made->id;
        ports_.audit(std::move(record));
        if (!made)
          return made.failure();
        return json_answer(bj::object{{"id", made->id},
                                      {"sealed_key", crypto::base64url(made->key.sealed)},
                                      {"created", made->created}},
                           201);
      });
  add("POST", base + "/match-private-key", access::administrator,
      "Finds the sealed private key that belongs to a client certificate",
      [this](const routed_request& r) -> result<bj::object> {
        CUSTOS_TRY(const auto asked, match_question_of(r.request.body));
        CUSTOS_TRY(const auto found,
                   ports_.keys->match_private_key(r.path.at("provider"), asked.certificate,
                                                  asked.sealed_keys));
        return bj::object{{"index", found}};
      });
  add("POST", base + "/seal-private-key", access::administrator,
      "Seals an uploaded client private key", [this](routed_request& r) -> result<bj::object> {
        CUSTOS_TRY(const auto pem, secret_of(r.request.body, admin_body_bytes_max, "private_key",
                                             private_key_pem_bytes_max));
        CUSTOS_TRY(const auto sealed, ports_.keys->seal_private_key(r.path.at("provider"), pem));
        return bj::object{{"sealed_client_private_key", crypto::base64url(sealed)}};
      });
  add("POST", base + "/seal-password", access::administrator,
      "Seals the password of a provider's user at its key servers",
      [this](routed_request& r) -> result<bj::object> {
        CUSTOS_TRY(const auto password, secret_of(r.request.body, secrets_body_bytes_max,
                                                  "password", password_bytes_max));
        CUSTOS_TRY(const auto sealed, ports_.keys->seal_password(r.path.at("provider"), password));
        return bj::object{{"sealed_password", crypto::base64url(sealed)}};
      });
}

} // namespace custos::gateway

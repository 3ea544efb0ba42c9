// The answers of an OpenID provider. The input is tried as each of them: a discovery document, a
// set of keys, the claims of a signed ID token, and the answer of the UserInfo endpoint.

#include "actors/coordinator/people/openid.hpp"
#include "adapters/json/member.hpp"

#include <boost/json.hpp>
#include <cstdlib>

namespace {

using namespace custos;
using namespace custos::coordinator;

constexpr std::int64_t now = 1'750'000'000;

void require(bool holds) {
  if (!holds)
    std::abort();
}

struct relying_party {
  protocol::sign_in_setting setting{
      "https://id.example.org", "custos", {{"admins", "administrator"}, {"all", "auditor"}}};
  sign_in_attempt attempt{"ticket", "https://n1.example.org/", "state", "nonce", "verifier"};
  crypto::key signer = *crypto::generate_p256();
  std::string jwks = jose::jwks_of({{signer, "k", "sig", "ES256"}});
};

void on_discovery(const relying_party& party, const boost::json::object& document) {
  const auto provider = read_discovery(party.setting.issuer, document);
  if (!provider)
    return;
  require(http::parse_url(provider->token_url) && http::parse_url(provider->keys_url));
  require(authorization_url(party.setting, *provider, party.attempt).contains("state=state"));
  require(token_request(party.setting, *provider, party.attempt, "code", "secret").method ==
          "POST");
}

void on_claims(const relying_party& party, const boost::json::object& claims) {
  const auto person = person_of_claims(party.setting, claims);
  require(person.role.empty() || person.role == "administrator" || person.role == "auditor");
  require(!lacks_group(party.setting, claims).message.contains('\x1b'));
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const relying_party party;
  const auto text = as_text(byte_view(data, size));
  if (const auto token = jose::sign(party.signer, "ES256", "k", "JWT", text)) {
    require(!verify_id_token(party.setting, party.attempt, *token, text, now));
    if (const auto claims =
            verify_id_token(party.setting, party.attempt, *token, party.jwks, now)) {
      require(claims->at("nonce") == "nonce" && claims->at("iss") == "https://id.example.org");
      on_claims(party, *claims);
    }
  }
  if (const auto document = json::parsed_object(text)) {
    on_discovery(party, *document);
    if (boost::json::object claims{{"sub", "17"}}; add_userinfo(claims, *document)) {
      require(claims.at("sub") == "17");
      on_claims(party, claims);
    }
  }
  return 0;
}

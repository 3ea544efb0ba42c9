#include "actors/coordinator/people/token_issuers.hpp"

#include "adapters/crypto/x509.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>

namespace custos::coordinator::token_issuers_tests {

namespace {

namespace bj = boost::json;

constexpr std::int64_t now = 1'750'000'000;
const std::string issuer = "https://id.example.org";

bj::object description() {
  return {{"issuer", issuer},
          {"audience", "custos"},
          {"jwks_file", "keys.json"},
          {"name_claim", "email"},
          {"group_roles", bj::object{{"ops", bj::array{"TrustedAdmin"}}}},
          {"user_roles", bj::object{{"eve@example.org", bj::array{"Auditor"}}}}};
}

bj::object claims() {
  return {{"iss", issuer},
          {"aud", bj::array{"other", "custos"}},
          {"email", "eve@example.org"},
          {"exp", now + 60},
          {"nbf", now},
          {"groups", bj::array{"ops"}}};
}

class token_issuers_test : public ::testing::Test {
protected:
  token_issuers_test() { trust(key, "ES256"); }

  void trust(const crypto::key& one, std::string_view alg) {
    const auto set = jose::jwks_of({{one, "k1", "sig", std::string(alg)}});
    all->end_read(0, keys_of_jwks(all->all().front(), set), now);
  }
  std::string token(const bj::object& body, const char* type = "JWT") const {
    return jose::sign(key, "ES256", "k1", type, bj::serialize(body)).value();
  }
  /// Without `typ`, as some issuers make them.
  std::string untyped(const bj::object& body) const {
    const auto input = crypto::base64url(as_bytes(R"({"alg":"ES256","kid":"k1"})")) + "." +
                       crypto::base64url(as_bytes(bj::serialize(body)));
    return input + "." +
           crypto::base64url(
               crypto::ecdsa_sign(key, crypto::hash_alg::sha256, as_bytes(input)).value());
  }
  void expect_refused(const std::string& given, const std::string& check) {
    const auto found = all->bearer_of(given, now);
    ASSERT_FALSE(found.ok()) << check;
    EXPECT_EQ(found.failure().code, errc::token_invalid) << check;
    EXPECT_EQ(found.failure().check, check) << found.failure().message;
  }
  void expect_refused_with(const char* claim, const bj::value& value, const std::string& check) {
    auto body = claims();
    if (value.is_null())
      body.erase(claim);
    else
      body[claim] = value;
    expect_refused(token(body), check);
  }

  crypto::key key = crypto::generate_p256().value();
  std::shared_ptr<token_issuers> all =
      token_issuers::create({read_token_issuer(bj::serialize(description())).value()}).value();
};

} // namespace

TEST_F(token_issuers_test, map_users_and_groups_to_roles) {
  const auto found = all->bearer_of(token(claims()), now);
  ASSERT_TRUE(found.ok()) << found.failure().message;
  EXPECT_EQ(found->name, "eve@example.org (https://id.example.org)");
  EXPECT_THAT(found->roles, testing::ElementsAre("Auditor", "TrustedAdmin"));
  auto body = claims();
  body["groups"] = "sales";
  body["email"] = "max@example.org";
  body["aud"] = "custos";
  EXPECT_THAT(all->bearer_of(token(body), now)->roles, testing::IsEmpty());
}

TEST_F(token_issuers_test, refuse_claims_that_do_not_hold) {
  expect_refused_with("iss", "https://other.example.org", "token-issuer");
  expect_refused_with("iss", nullptr, "token-issuer");
  expect_refused_with("aud", "another", "token-audience");
  expect_refused_with("aud", nullptr, "token-audience");
  expect_refused_with("exp", now - 60, "token-expired");
  expect_refused_with("exp", nullptr, "token-expired");
  expect_refused_with("exp", "soon", "token-expired");
  expect_refused_with("nbf", now + 61, "token-not-yet");
  expect_refused_with("nbf", "now", "token-not-yet");
  expect_refused_with("email", nullptr, "token-subject");
  auto body = claims();
  body["exp"] = now - 59;
  body["nbf"] = now + 60;
  EXPECT_TRUE(all->bearer_of(token(body), now).ok()) << "clocks differ a little";
  body["exp"] = static_cast<double>(now) + 0.5;
  EXPECT_TRUE(all->bearer_of(token(body), now).ok());
}

TEST_F(token_issuers_test, refuse_what_the_issuer_did_not_sign) {
  const auto body = bj::serialize(claims());
  const auto foreign = crypto::generate_p256().value();
  expect_refused(jose::sign(foreign, "ES256", "k1", "JWT", body).value(), "jws-signature");
  const auto with_header = [&](const std::string& header, const std::string& signature) {
    return crypto::base64url(as_bytes(header)) + "." + crypto::base64url(as_bytes(body)) + "." +
           signature;
  };
  expect_refused(with_header(R"({"alg":"none","kid":"k1","typ":"JWT"})", ""), "jws-algorithm");
  // The public key as the secret of a MAC.
  const auto header = std::string(R"({"alg":"HS256","kid":"k1","typ":"JWT"})");
  const auto input = with_header(header, "");
  const auto mac = crypto::hmac_sha256(
      as_bytes(key.public_pem()), {as_bytes(std::string_view(input).substr(0, input.size() - 1))});
  expect_refused(with_header(header, crypto::base64url(mac)), "jws-algorithm");
  expect_refused("x", "jws-form");
}

TEST_F(token_issuers_test, take_only_algorithms_of_the_issuer) {
  auto about = description();
  about["algorithms"] = bj::array{"RS256"};
  const auto one = read_token_issuer(bj::serialize(about)).value();
  const auto rsa = crypto::generate_rsa(2048).value();
  EXPECT_FALSE(keys_of_jwks(one, jose::jwks_of({{key, "k1", "sig", "ES256"}})).ok());
  EXPECT_FALSE(keys_of_jwks(one, jose::jwks_of({{rsa, "k1", "sig", "PS256"}})).ok());
  const auto without = keys_of_jwks(one, jose::jwks_of({{rsa, "k1", "sig", ""}}));
  ASSERT_TRUE(without.ok()) << without.failure().message;
  EXPECT_EQ(without->front().alg, "RS256") << "some publish keys without alg";
  EXPECT_FALSE(keys_of_jwks(one, "{}").ok());
  EXPECT_FALSE(keys_of_jwks(one, "[").ok());
}

TEST_F(token_issuers_test, may_be_known_by_certificates) {
  crypto::certificate_request r;
  r.common_name = "signing";
  r.not_before = now - 60;
  r.not_after = now + 60;
  const auto certificate = crypto::issue_certificate(r, key, key, nullptr).value();
  all->end_read(0, keys_of_certificates(all->all().front(), certificate.pem()), now);
  for (const auto& kid :
       {jose::thumbprint(key).value(), crypto::base64url(certificate.fingerprint())}) {
    const auto signed_one = jose::sign(key, "ES256", kid, "JWT", bj::serialize(claims())).value();
    EXPECT_TRUE(all->bearer_of(signed_one, now).ok()) << kid;
  }
}

TEST_F(token_issuers_test, need_not_say_that_a_token_is_one) {
  const auto found = all->bearer_of(untyped(claims()), now);
  ASSERT_TRUE(found.ok()) << found.failure().message;
  EXPECT_EQ(found->name, "eve@example.org (https://id.example.org)");
  for (const auto* other : {"at+jwt", "dpop+jwt", "logout+jwt", "secevent+jwt"})
    expect_refused(token(claims(), other), "jws-type");
  auto logout = claims();
  logout["events"] = bj::object{{"http://schemas.openid.net/event/backchannel-logout", {}}};
  expect_refused(untyped(logout), "token-type");
  auto forged = untyped(claims());
  forged.replace(forged.rfind('.') + 1, 4, "AAAA");
  expect_refused(forged, "jws-signature");
}

TEST_F(token_issuers_test, of_a_type_of_their_own_have_to_say_it) {
  auto about = description();
  about["type"] = "at+jwt";
  all = token_issuers::create({read_token_issuer(bj::serialize(about)).value()}).value();
  trust(key, "ES256");
  EXPECT_TRUE(all->bearer_of(token(claims(), "at+jwt"), now).ok());
  expect_refused(untyped(claims()), "jws-type");
  expect_refused(token(claims()), "jws-type");
}

TEST_F(token_issuers_test, are_asked_for_a_key_that_is_new) {
  std::vector<std::size_t> reads;
  all->on_read([&reads](std::size_t which) { reads.push_back(which); });
  const auto next = crypto::generate_p256().value();
  const auto rotated = jose::sign(next, "ES256", "k2", "JWT", bj::serialize(claims())).value();
  const auto unknown = jose::sign(next, "ES256", "k3", "JWT", bj::serialize(claims())).value();
  for (const auto& one : {rotated, unknown, rotated}) {
    const auto found = all->bearer_of(one, now);
    ASSERT_FALSE(found.ok());
    EXPECT_EQ(found.failure().code, errc::unavailable);
    EXPECT_EQ(found.failure().retry_after_s, 1U);
  }
  EXPECT_THAT(reads, testing::ElementsAre(0)) << "once for all who wait";
  EXPECT_TRUE(all->bearer_of(token(claims()), now).ok()) << "the others are judged meanwhile";
  const auto set = jose::jwks_of({{key, "k1", "sig", "ES256"}, {next, "k2", "sig", "ES256"}});
  all->end_read(0, keys_of_jwks(all->all().front(), set), now);
  EXPECT_TRUE(all->bearer_of(rotated, now).ok());
}

TEST_F(token_issuers_test, are_asked_as_soon_as_a_token_comes_if_there_are_no_keys) {
  const auto fresh =
      token_issuers::create({read_token_issuer(bj::serialize(description())).value()}).value();
  std::size_t reads = 0;
  fresh->on_read([&reads](std::size_t) { ++reads; });
  EXPECT_EQ(fresh->bearer_of(token(claims()), now).failure().code, errc::unavailable);
  EXPECT_EQ(reads, 1U);
  const auto one = fresh->all().front();
  EXPECT_FALSE(token_issuers::create({one, one}).ok());
}

TEST(token_issuer_documents, say_what_is_wrong) {
  const auto refused = [](const char* member, const bj::value& value) {
    auto about = description();
    if (value.is_null())
      about.erase(member);
    else
      about[member] = value;
    const auto read = read_token_issuer(bj::serialize(about));
    return read ? "nothing" : read.failure().field;
  };
  EXPECT_EQ(refused("issuer", nullptr), "/issuer");
  EXPECT_EQ(refused("audience", ""), "/audience");
  EXPECT_EQ(refused("jwks_file", nullptr), "/jwks");
  EXPECT_EQ(refused("certificates", "both.pem"), "/jwks");
  EXPECT_EQ(refused("jwks_ca", "ca.pem"), "/jwks_ca");
  EXPECT_EQ(refused("algorithms", bj::array{"HS256"}), "/algorithms");
  EXPECT_EQ(refused("group_roles", bj::object{{"x", 1}}), "/group_roles/x");
  EXPECT_EQ(refused("colour", "red"), "/colour");
  auto about = description();
  about.erase("jwks_file");
  about["jwks_url"] = "http://id.example.org/keys";
  about["jwks_ca"] = "ca.pem";
  EXPECT_EQ(read_token_issuer(bj::serialize(about)).failure().field, "/jwks_url");
  about["jwks_url"] = "https://id.example.org/keys";
  EXPECT_TRUE(read_token_issuer(bj::serialize(about)).ok());
}

} // namespace custos::coordinator::token_issuers_tests

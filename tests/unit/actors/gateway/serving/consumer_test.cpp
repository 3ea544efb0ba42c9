#include "actors/gateway/serving/consumer.hpp"

#include "actors/coordinator/servers/own_principal.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>

namespace custos::gateway::consumer_tests {

namespace {

namespace bj = boost::json;

constexpr crypto::unix_seconds now = 1'750'000'000;

crypto::certificate certificate_of(const crypto::key& key, const std::string& name) {
  crypto::certificate_request r;
  r.common_name = name;
  r.not_before = now - 3600;
  r.not_after = now + 3600;
  return crypto::issue_certificate(r, key, key, nullptr).value();
}

class consumers : public ::testing::Test {
protected:
  consumers() {
    auto& one = config.consumer_principals["id"];
    one = {"id", principal.issuer, "green", principal.name, principal.domain, false, {}};
    one.chains.push_back({signing.der()});
  }
  [[nodiscard]] result<std::string> ask(const std::string& token,
                                        crypto::unix_seconds at = now) const {
    http::request r;
    r.peer = peer;
    if (!token.empty())
      r.headers.push_back({"authorization", "bearer " + token});
    return consumer_of(r, config, at);
  }
  [[nodiscard]] std::string good() const { return coordinator::token_of(principal, now).value(); }
  void expect_refused(const result<std::string>& found, const std::string& check) {
    ASSERT_FALSE(found.ok()) << check;
    EXPECT_EQ(found.failure().code, errc::token_invalid) << found.failure().message;
    EXPECT_EQ(found.failure().check, check) << found.failure().message;
  }

  crypto::key key = crypto::generate_p256().value();
  crypto::certificate signing = certificate_of(key, "coordinator");
  crypto::certificate peer = certificate_of(crypto::generate_p256().value(), "towards nodes");
  coordinator::own_principal principal =
      coordinator::principal_of("green", {signing.pem(), key}, peer).value();
  config_snapshot config;
};

} // namespace

TEST_F(consumers, are_known_by_the_token_a_coordinator_makes) {
  const auto found = ask(good());
  ASSERT_TRUE(found.ok()) << found.failure().message;
  EXPECT_EQ(*found, "green@custos.local");
  EXPECT_EQ(ask("").failure().code, errc::unauthenticated);
}

TEST_F(consumers, have_tokens_for_one_connection_and_a_short_time) {
  const auto token = good();
  expect_refused(ask(token, now + coordinator::consumer_token_life_s + 60), "token-expired");
  peer = certificate_of(crypto::generate_p256().value(), "another");
  expect_refused(ask(token), "token-binding");
  peer = {};
  expect_refused(ask(token), "token-binding");
}

TEST_F(consumers, are_refused_unless_configured_so) {
  const auto token = good();
  const auto kept = config;
  config.consumer_principals["id"].principal = "other";
  expect_refused(ask(token), "token-subject");
  config = kept;
  config.consumer_principals["id"].group = true;
  expect_refused(ask(token), "token-subject");
  config = kept;
  config.consumer_principals["id"].issuer = "other";
  expect_refused(ask(token), "token-issuer");
  config = kept;
  config.consumer_principals["id"].chains = {
      {certificate_of(crypto::generate_p256().value(), "coordinator").der()}};
  expect_refused(ask(token), "jws-kid");
  config = kept;
  expect_refused(ask(token, now + 3601), "jws-kid"); // the certificate has expired
  config.consumer_principals.erase("id");
  expect_refused(ask(token), "token-issuer");
}

TEST_F(consumers, are_refused_with_tokens_for_something_else) {
  const auto kid = jose::thumbprint(key).value();
  const auto with = [&](const char* claim, const bj::value& value, std::string_view type) {
    bj::object claims{{"iss", principal.issuer},
                      {"sub", "green@custos.local"},
                      {"aud", consumer_audience},
                      {"exp", now + 60},
                      {"cnf", bj::object{{"x5t#S256", crypto::base64url(peer.fingerprint())}}}};
    claims[claim] = value;
    return jose::sign(key, "ES256", kid, type, bj::serialize(claims)).value();
  };
  EXPECT_TRUE(ask(with("iat", now, consumer_token_type)).ok());
  expect_refused(ask(with("iat", now, "JWT")), "jws-type");
  expect_refused(ask(with("aud", "custos", consumer_token_type)), "token-audience");
  expect_refused(ask(with("cnf", "x", consumer_token_type)), "token-binding");
  const auto foreign = crypto::generate_p256().value();
  expect_refused(ask(jose::sign(foreign, "ES256", kid, consumer_token_type,
                                bj::serialize(bj::object{{"iss", principal.issuer}}))
                         .value()),
                 "jws-signature");
}

} // namespace custos::gateway::consumer_tests

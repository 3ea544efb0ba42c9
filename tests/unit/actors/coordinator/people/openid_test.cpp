#include "actors/coordinator/people/openid.hpp"

#include <boost/json.hpp>
#include <gmock/gmock.h>

namespace custos::coordinator::openid_tests {

namespace {

namespace bj = boost::json;
using testing::HasSubstr;

constexpr std::int64_t now = 1'750'000'000;
const std::string console = "https://n1.example.org:8443/";

class openid_test : public ::testing::Test {
protected:
  [[nodiscard]] bj::object claims() const {
    return {{"iss", setting.issuer},
            {"aud", "custos"},
            {"sub", "17"},
            {"exp", now + 60},
            {"nonce", attempt.nonce}};
  }
  [[nodiscard]] bool accepts(const bj::object& body, const crypto::key& signer) const {
    const auto token = jose::sign(signer, "ES256", "k", "JWT", bj::serialize(body)).value();
    return verify_id_token(setting, attempt, token, jose::jwks_of({{key, "k", "sig", "ES256"}}),
                           now)
        .ok();
  }
  [[nodiscard]] bj::object discovery() const {
    return {{"issuer", setting.issuer},
            {"authorization_endpoint", setting.issuer + "/auth?tenant=1"},
            {"token_endpoint", setting.issuer + "/token"},
            {"jwks_uri", setting.issuer + "/keys"}};
  }

  protocol::sign_in_setting setting{
      "https://id.example.org", "custos", {{"admins", "administrator"}, {"all", "auditor"}}};
  bytes secret = crypto::random_bytes(32);
  sign_in_attempt attempt = begin_attempt(secret, setting, console, now);
  crypto::key key = crypto::generate_p256().value();
};

} // namespace

TEST_F(openid_test, accepts_only_a_token_for_this_client_and_attempt) {
  EXPECT_TRUE(accepts(claims(), key));
  EXPECT_FALSE(accepts(claims(), crypto::generate_p256().value()));
  const bj::object wrong{{"iss", "https://other.example.org"},
                         {"aud", bj::array{"custos", "other"}},
                         {"azp", "other"},
                         {"sub", ""},
                         {"exp", now - 61},
                         {"nonce", begin_attempt(secret, setting, console, now).nonce}};
  for (const auto& one : wrong) {
    auto body = claims();
    body[one.key()] = one.value();
    EXPECT_FALSE(accepts(body, key)) << one.key();
    body.erase(one.key());
    EXPECT_EQ(accepts(body, key), one.key() == "azp") << one.key();
  }
}

TEST_F(openid_test, resumes_only_its_own_recent_attempt) {
  const auto resume = [&](const std::string& url, const std::string& ticket, std::int64_t time) {
    return resume_attempt(secret, setting, url, ticket, attempt.state, time);
  };
  EXPECT_EQ(resume(console, attempt.ticket, now + sign_in_life_s).value().verifier,
            attempt.verifier);
  EXPECT_FALSE(resume(console, attempt.ticket, now + sign_in_life_s + 1).ok());
  EXPECT_FALSE(resume("https://other.example.org/", attempt.ticket, now).ok());
  EXPECT_FALSE(resume(console, begin_attempt(secret, setting, console, now).ticket, now).ok());
  setting.issuer += "/other";
  EXPECT_FALSE(resume(console, attempt.ticket, now).ok());
}

TEST_F(openid_test, refuses_a_provider_with_another_issuer_or_without_https) {
  for (const char* const member :
       {"issuer", "authorization_endpoint", "token_endpoint", "jwks_uri", "userinfo_endpoint"}) {
    auto document = discovery();
    document[member] = "javascript:alert(1)";
    EXPECT_FALSE(read_discovery(setting.issuer, document).ok()) << member;
  }
}

TEST_F(openid_test, asks_for_groups_only_if_the_provider_has_that_scope) {
  auto document = discovery();
  const auto url = [&] {
    return authorization_url(setting, read_discovery(setting.issuer, document).value(), attempt);
  };
  EXPECT_THAT(url(), HasSubstr("/auth?tenant=1&response_type=code&"));
  EXPECT_THAT(url(), HasSubstr("&scope=openid%20profile%20email&"));
  EXPECT_THAT(url(), testing::Not(HasSubstr(attempt.verifier)));
  document["scopes_supported"] = bj::array{"openid", "groups"};
  EXPECT_THAT(url(), HasSubstr("&scope=openid%20groups&"));
}

TEST_F(openid_test, gives_the_highest_role_and_prefers_the_id_token) {
  auto known = claims();
  EXPECT_EQ(person_of_claims(setting, known).role, "");
  EXPECT_FALSE(add_userinfo(known, {{"sub", "18"}, {"groups", "admins"}}).ok());
  known["email"] = "ann@example.org";
  ASSERT_TRUE(
      add_userinfo(known, {{"sub", "17"}, {"email", "x"}, {"groups", bj::array{"admins", "all"}}})
          .ok());
  const auto person = person_of_claims(setting, known);
  EXPECT_EQ(person.name, "ann@example.org (https://id.example.org)");
  EXPECT_EQ(person.role, "administrator");
}

} // namespace custos::coordinator::openid_tests

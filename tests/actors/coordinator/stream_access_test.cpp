// Time ends the access of an open stream. tests/system/coordinator/coordinator_guards_test.py has
// the changes that administrators make.

#include "actors/coordinator/people/stream_access.hpp"
#include "adapters/jose/jose.hpp"
#include "tests/actors/coordinator/fixture.hpp"

namespace custos::test {

namespace {

class stream_access_test : public coordinator_fixture {
protected:
  coordinator::stream_access access_of(const http::request& request) {
    return {request, coordinator::privilege::read_audit, {certificates().ca}, ports().access};
  }
  http::request with_session() {
    EXPECT_TRUE(users->add({"ann", {"Auditor"}, coordinator::dummy_password_record(), now, now}));
    http::request out;
    out.peer = certificates().administrator; // the header counts before it
    out.headers.push_back({"Vmware-Api-Session-Id", sessions->open("ann", now).value()});
    return out;
  }
  http::request with_token() {
    const auto issuer = coordinator::read_token_issuer(R"({"issuer": "https://id.example.org",
        "audience": "custos", "jwks_file": "f", "user_roles": {"eve": ["readers"]}})");
    issuers = coordinator::token_issuers::create({issuer.value()}).value();
    const auto key = crypto::generate_p256().value();
    issuers->end_read(0, coordinator::token_keys{{"k", key, "ES256"}}, now);
    EXPECT_TRUE(users->put_role("readers", {coordinator::privilege::read_audit}));
    const bj::object claims{
        {"iss", "https://id.example.org"}, {"aud", "custos"}, {"sub", "eve"}, {"exp", now + 100}};
    const auto token = jose::sign(key, "ES256", "k", "JWT", bj::serialize(claims)).value();
    http::request out;
    out.headers.push_back({"Authorization", "Bearer " + token});
    return out;
  }
};

} // namespace

TEST_F(stream_access_test, does_not_keep_an_idle_session_alive) {
  auto access = access_of(with_session());
  const auto idle_s = coordinator::session_limits().idle_s;
  EXPECT_TRUE(access.holds(now + idle_s - 1));
  EXPECT_FALSE(access.holds(now + idle_s));
}

TEST_F(stream_access_test, ends_when_the_certificate_expires) {
  http::request request;
  request.peer = certificates().auditor;
  auto access = access_of(request);
  EXPECT_TRUE(access.holds(now));
  EXPECT_FALSE(access.holds(request.peer.not_after() + 1));
}

TEST_F(stream_access_test, ends_when_the_token_expires) {
  auto access = access_of(with_token());
  EXPECT_TRUE(access.holds(now));
  EXPECT_FALSE(access.holds(now + 200));
}

TEST_F(stream_access_test, ends_when_the_issuer_withdraws_its_key) {
  auto access = access_of(with_token());
  EXPECT_TRUE(access.holds(now));
  const auto next = crypto::generate_p256().value();
  issuers->end_read(0, coordinator::token_keys{{"next", next, "ES256"}}, now);
  EXPECT_FALSE(access.holds(now + 1));
}

TEST_F(stream_access_test, ends_when_the_role_of_a_token_is_removed) {
  auto access = access_of(with_token());
  EXPECT_TRUE(access.holds(now));
  ASSERT_TRUE(users->remove_role("readers"));
  EXPECT_FALSE(access.holds(now));
}

TEST_F(stream_access_test, is_checked_at_a_heartbeat_and_frees_the_place_of_the_reader) {
  const auto reader = send("GET", "/custos/v1/events", "", {}, certificates().auditor);
  ASSERT_TRUE(certified->take("audrey", now).value());
  events->hub().beat();
  EXPECT_TRUE(reader.stream->take([] {}).ended);
  EXPECT_EQ(events->hub().readers(), 0U);
}

} // namespace custos::test

// Every route of the coordinator with every kind of caller, against the table of privileges.

#include "tests/actors/coordinator/fixture.hpp"

namespace custos::test {

namespace {

using coordinator::needed_for;
using coordinator::requirement;

const std::string issuer = "https://id.example.org";

struct asking {
  std::string session;
  std::string authorization;
  crypto::certificate peer;
};

class access_test : public coordinator_fixture {
protected:
  access_test() {
    issuers = coordinator::token_issuers::create({coordinator::read_token_issuer(
                                                      R"({"issuer":"https://id.example.org",
      "audience":"custos","jwks_file":"f","user_roles":{"eve":["Auditor"]}})")
                                                      .value()})
                  .value();
    issuers->end_read(0, coordinator::token_keys{{"k", key, "ES256"}}, now);
    api = std::make_unique<coordinator::coordinator_api>(ports());
    static const auto password = coordinator::record_of(as_bytes(right)).value(); // takes long
    EXPECT_TRUE(users->put_role("images", {coordinator::privilege::configure_host_metadata}).ok());
    for (const auto* role : {"TrustedAdmin", "NoTrustedAdmin", "Auditor", "images"})
      EXPECT_TRUE(users->add({std::string("u-") + role, {role}, password, now, now}).ok());
  }

  [[nodiscard]] std::string token(const crypto::key& by, std::int64_t expires) const {
    return "Bearer " +
           jose::sign(by, "ES256", "k", "JWT",
                      bj::serialize(bj::object{
                          {"iss", issuer}, {"aud", "custos"}, {"sub", "eve"}, {"exp", expires}}))
               .value();
  }

  std::optional<http::response> ask(const std::string& method, const std::string& path,
                                    const asking& how, const std::string& body = "{}") {
    http::request r;
    r.method = method;
    r.path = path;
    r.body = body;
    r.peer = how.peer;
    r.remote = "192.0.2.7:40000";
    if (!how.session.empty())
      r.headers.push_back({"Vmware-Api-Session-Id", how.session});
    if (!how.authorization.empty())
      r.headers.push_back({"Authorization", how.authorization});
    if (confirms)
      r.headers.push_back({"Custos-Confirm", "yes"});
    std::optional<http::response> out;
    const auto answered = std::make_shared<std::optional<http::response>>();
    disk.beside([&] {
      api->handle(std::move(r), [answered](http::response a) { *answered = std::move(a); });
    });
    run();
    return *answered;
  }

  /// A path of the pattern at which there is nothing, so that nothing happens.
  static std::string path_of(const std::string& pattern) {
    std::string out;
    bool named = false;
    for (const char c : pattern) {
      if (c == '{')
        out += "none";
      named = c == '{' || (named && c != '}');
      if (!named && c != '}')
        out += c;
    }
    return out;
  }

  /// What becomes of a call: 401, 403 for want of a privilege, or 0: it got through.
  unsigned verdict(const gateway::route& route, const asking& how) {
    audit.clear();
    const auto got = ask(route.method, path_of(route.pattern), how);
    if (!got) // a stream, or it waits for somebody
      return 0;
    const bool refused = got->status == 401 || (got->status == 403 && !audit.empty() &&
                                                audit.front().action == "http." + route.method);
    if (!refused)
      return 0;
    if (got->status == 401) {
      EXPECT_TRUE(std::any_of(got->headers.begin(), got->headers.end(),
                              [](const auto& h) { return h.name == "WWW-Authenticate"; }));
    }
    EXPECT_FALSE(audit.empty()) << "a refusal is on record";
    return got->status;
  }

  static bool judges_itself(const gateway::route& route) {
    const auto needed = needed_for(route.method, route.pattern, "");
    return needed && needed->how == requirement::kind::nothing;
  }

  static unsigned expected(const gateway::route& route, coordinator::privilege_set may) {
    const auto needed = needed_for(route.method, route.pattern, "");
    return needed && needed->how == requirement::kind::privileged && !may.has(needed->what) ? 403
                                                                                            : 0;
  }

  const std::string right = "correct horse battery";
  crypto::key key = crypto::generate_p256().value();
};

} // namespace

TEST_F(access_test, every_route_has_a_privilege) {
  for (const auto& route : api->routes().routes())
    EXPECT_TRUE(needed_for(route.method, route.pattern, ""))
        << route.method << " " << route.pattern
        << " is refused to everybody: put it into actors/coordinator/people/privileges.cpp";
}

TEST_F(access_test, cve_2026_1709_every_route_refuses_whom_it_does_not_know) {
  const auto expired = sessions->open("u-TrustedAdmin", now - 12 * 3600).value();
  const auto foreign = crypto::generate_p256().value();
  const auto none = "Bearer " + crypto::base64url(as_bytes(R"({"alg":"none","kid":"k"})")) + "." +
                    crypto::base64url(as_bytes(R"({"iss":")" + issuer + R"("})")) + ".";
  const auto& admin = certificates().administrator;
  const std::vector<std::pair<std::string, asking>> strangers{
      {"nobody", {}},
      {"an expired session", {expired, "", {}}},
      {"no session, behind a certificate", {"0123", "", admin}},
      {"an expired token", {"", token(key, now - 3600), {}}},
      {"a foreign token", {"", token(foreign, now + 60), admin}},
      {"a token without signature", {"", none, {}}},
      {"a password", {"", "Basic dS1UcnVzdGVkQWRtaW46Y29ycmVjdCBob3JzZSBiYXR0ZXJ5", {}}},
  };
  for (const auto& route : api->routes().routes()) {
    if (judges_itself(route))
      continue;
    for (const auto& [who, how] : strangers)
      EXPECT_EQ(verdict(route, how), 401U) << who << ": " << route.method << " " << route.pattern;
    EXPECT_EQ(verdict(route, {"", "", certificates().stranger}), 403U)
        << "a certificate of nobody: " << route.method << " " << route.pattern;
  }
}

TEST_F(access_test, every_route_judges_by_the_table) {
  for (const auto& route : api->routes().routes()) {
    if (judges_itself(route))
      continue;
    const auto at = route.method + " " + route.pattern;
    const auto may = [&](const char* role) { return users->may({role}); };
    for (const auto* role : {"TrustedAdmin", "NoTrustedAdmin", "Auditor", "images"}) {
      const auto id = sessions->open(std::string("u-") + role, now).value();
      EXPECT_EQ(verdict(route, {id, "", {}}), expected(route, may(role))) << role << ": " << at;
    }
    EXPECT_EQ(verdict(route, {"", "", certificates().administrator}), 0U) << at;
    EXPECT_EQ(verdict(route, {"", "", certificates().auditor}), expected(route, may("Auditor")))
        << at;
    EXPECT_EQ(verdict(route, {"", token(key, now + 60), {}}), expected(route, may("Auditor")))
        << at;
  }
}

TEST_F(access_test, an_operator_gets_through_five_more_routes_than_an_auditor) {
  ASSERT_TRUE(users->set_roles("u-images", {std::string(coordinator::operator_role)}, now).ok());
  std::vector<std::string> more;
  for (const auto& route : api->routes().routes())
    if (expected(route, users->may({"Auditor"})) != 0 &&
        verdict(route, {sessions->open("u-images", now).value(), "", {}}) == 0)
      more.push_back(route.pattern.substr(route.pattern.rfind('/')));
  EXPECT_THAT(more, testing::UnorderedElementsAre("/approve", "/reject", "/{boot}", "/quarantine",
                                                  "/attest"));
}

TEST_F(access_test, an_operator_approves_only_for_the_image_that_the_host_has) {
  ASSERT_TRUE(users->set_roles("u-images", {std::string(coordinator::operator_role)}, now).ok());
  const asking as_operator{sessions->open("u-images", now).value(), "", {}};
  const std::string host = "/attestation/v1/hosts/h1";
  for (const auto& node : nodes()) {
    at(node).instead["GET " + host] = json_answer(R"({"host":"h1"})");
    at(node).instead["GET /attestation/v1/images"] =
        json_answer(R"([{"name":"web"},{"name":"lab"}])");
  }
  at("n2").instead["GET " + host] = json_answer(R"({"host":"h1","verdict":{"at":9},
      "evidence_kept":true,"last_accepted":{"last_seen":5,"image":"web"}})");
  at("n2").instead["POST " + host + "/approve"] = json_answer(R"({"host":"h1","id":"aa"})");
  const auto status_for = [&](const std::string& image, const std::string& body) {
    at("n2").instead["GET " + host + "/approval"] = json_answer(bj::serialize(
        bj::object{{"boot", "b1"}, {"approved", {{"image", image}, {"image_name", image}}}}));
    return ask("POST", "/api/custos/v1/trust-authority-clusters/ta/attestation/hosts/h1/approve",
               as_operator, body)
        .value()
        .status;
  };
  confirms = true;
  EXPECT_EQ(status_for("lab", "{}"), 403U);
  EXPECT_NE(status_for("web", R"({"image":"lab"})"), 200U);
  at("n3").away = true;
  EXPECT_EQ(status_for("web", "{}"), 403U);
  EXPECT_EQ(at("n2").count("POST"), 0U);
  at("n3").away = false;
  EXPECT_EQ(status_for("web", R"({"described":"nothing much"})"), 200U);
  const auto& calls = at("n2").calls;
  const auto sent = std::ranges::find_if(calls, [](const auto& c) { return c.method == "POST"; });
  ASSERT_NE(sent, calls.end());
  EXPECT_EQ(sent->body.view(), R"({"boot":"b1","image":"web"})");
}

TEST_F(access_test, a_refusal_names_the_privilege) {
  const auto id = sessions->open("u-Auditor", now).value();
  const auto got =
      ask("POST", "/api/vcenter/trusted-infrastructure/trust-authority-clusters/ta/kms/providers",
          {id, "", {}});
  ASSERT_TRUE(got);
  expect_error(*got, 403, "UNAUTHORIZED", "");
  EXPECT_THAT(message_of(*got), testing::HasSubstr("TrustedAdmin.ManageKMSTrust"));
  ASSERT_EQ(audit.size(), 1U);
  EXPECT_EQ(audit.front().actor, "u-Auditor");
  EXPECT_EQ(audit.front().outcome, "forbidden");
}

TEST_F(access_test, reads_by_query_are_open_to_auditors_and_change_nothing) {
  const auto id = sessions->open("u-Auditor", now).value();
  for (const std::string path : {"/trust-authority-clusters/ta/consumer-principals",
                                 "/attestation/services", "/kms/services"}) {
    http::request r;
    r.method = "POST";
    r.path = "/api/vcenter/trusted-infrastructure" + path;
    r.query = {{"action", "query"}};
    r.headers.push_back({std::string(coordinator::session_header), id});
    std::optional<http::response> got;
    api->handle(std::move(r), [&got](http::response a) { got = std::move(a); });
    run();
    ASSERT_TRUE(got) << path;
    EXPECT_EQ(got->status, 200U) << path << got->body;
    EXPECT_EQ(got->body, "[]") << path;
  }
}

TEST_F(access_test, tasks_are_seen_by_those_who_began_them_and_by_auditors) {
  const std::string images = "/vcenter/trusted-infrastructure/trust-authority-clusters/ta/"
                             "attestation/os/linux/base-images";
  const auto session = [this](const char* role) {
    return asking{sessions->open(std::string("u-") + role, now).value(), "", {}};
  };
  http::request begin;
  begin.method = "GET";
  begin.path = "/api" + images;
  begin.query = {{"vmw-task", "true"}};
  begin.headers.push_back({std::string(coordinator::session_header), session("Auditor").session});
  std::string id;
  api->handle(std::move(begin),
              [&id](const http::response& r) { id = std::string(value_of(r).as_string()); });
  run();
  ASSERT_FALSE(id.empty());
  const auto one = "/api/cis/tasks/" + id;
  EXPECT_EQ(ask("GET", one, session("Auditor"))->status, 200U);
  EXPECT_EQ(ask("GET", one, session("TrustedAdmin"))->status, 200U);
  EXPECT_EQ(ask("GET", one, session("images"))->status, 404U);
  EXPECT_EQ(ask("GET", "/api/cis/tasks", session("images"))->body, "{}");
  EXPECT_NE(ask("GET", "/api/cis/tasks", session("Auditor"))->body, "{}");
}

TEST_F(access_test, a_password_makes_a_session) {
  const auto basic = [](const std::string& text) {
    return asking{"", "Basic " + crypto::base64(as_bytes(text)), {}};
  };
  const auto made = ask("POST", "/api/session", basic("u-Auditor:" + right), "");
  ASSERT_TRUE(made);
  ASSERT_EQ(made->status, 201U) << made->body;
  const std::string id(value_of(*made).as_string());
  const auto about = object_of(*ask("GET", "/api/session", {id, "", {}}));
  EXPECT_EQ(about.at("user").as_string(), "u-Auditor");
  EXPECT_TRUE(about.contains("created_time") && about.contains("last_accessed_time"));
  EXPECT_EQ(ask("GET", "/api/cis/tasks", {id, "", {}})->status, 200U);
  EXPECT_EQ(ask("DELETE", "/api/session", {id, "", {}})->status, 204U);
  EXPECT_EQ(ask("GET", "/api/session", {id, "", {}})->status, 401U);
  for (const std::string& wrong :
       {std::string("u-Auditor:wrong horse battery"), "nobody:" + right, std::string("u-Auditor:"),
        std::string("u-Auditor"), std::string()})
    expect_error(*ask("POST", "/api/session", basic(wrong), ""), 401, "UNAUTHENTICATED", "", wrong);
  expect_error(*ask("POST", "/api/session", {}, ""), 401, "UNAUTHENTICATED", "");
  for (const auto& record : audit)
    EXPECT_EQ((record.actor + record.detail + record.object).find("horse"), std::string::npos);
}

TEST_F(access_test, guesses_have_to_wait_and_stale_passwords_do_not) {
  const auto log_in = [this](const std::string& user, const std::string& password) {
    return *ask("POST", "/api/session",
                {"", "Basic " + crypto::base64(as_bytes(user + ":" + password)), {}}, "");
  };
  for (int i = 0; i < 1000; ++i)
    ASSERT_EQ(log_in("u-Auditor", "an old password").status, 401U) << "refused, and no guess";
  for (unsigned i = 0; i < coordinator::free_failures_of_user; ++i)
    EXPECT_EQ(log_in("u-Auditor", "guess " + std::to_string(i)).status, 401U);
  const auto got = log_in("u-Auditor", right);
  expect_error(got, 503, "SERVICE_UNAVAILABLE", "");
  EXPECT_TRUE(std::any_of(got.headers.begin(), got.headers.end(),
                          [](const auto& h) { return h.name == "Retry-After" && h.value == "1"; }));
  EXPECT_EQ(log_in("u-TrustedAdmin", right).status, 201U) << "others do not wait";
}

TEST_F(access_test, a_password_that_was_wrong_may_become_right) {
  const asking next{"", "Basic " + crypto::base64(as_bytes("u-Auditor:another good one")), {}};
  EXPECT_EQ(ask("POST", "/api/session", next, "")->status, 401U);
  EXPECT_EQ(send_confirmed("PUT", "/custos/v1/users/u-Auditor/password",
                           R"({"password":"another good one"})")
                .status,
            204U);
  EXPECT_EQ(ask("POST", "/api/session", next, "")->status, 201U);
}

TEST_F(access_test, a_token_with_a_key_that_is_new_is_to_be_sent_again) {
  const auto next = crypto::generate_p256().value();
  issuers->on_read([&](std::size_t which) {
    issuers->end_read(which, coordinator::token_keys{{"next", next, "ES256"}}, now);
  });
  const auto claims = bj::serialize(
      bj::object{{"iss", issuer}, {"aud", "custos"}, {"sub", "eve"}, {"exp", now + 60}});
  const asking eve{"", "Bearer " + jose::sign(next, "ES256", "next", "JWT", claims).value(), {}};
  const auto got = *ask("GET", "/api/cis/tasks", eve);
  expect_error(got, 503, "SERVICE_UNAVAILABLE", "");
  EXPECT_TRUE(std::any_of(got.headers.begin(), got.headers.end(),
                          [](const auto& h) { return h.name == "Retry-After"; }));
  EXPECT_EQ(ask("GET", "/api/cis/tasks", eve)->status, 200U);
}

TEST_F(access_test, a_change_of_a_user_ends_the_sessions) {
  const auto& admin = certificates().administrator;
  const std::string path = "/custos/v1/users/u-Auditor";
  const auto session_ends = [&](const std::string& method, const std::string& at,
                                const std::string& body) {
    const auto id = sessions->open("u-Auditor", now).value();
    EXPECT_EQ(send_confirmed(method, at, body, {}, admin).status, 204U) << at;
    EXPECT_EQ(ask("GET", "/api/session", {id, "", {}})->status, 401U) << at;
  };
  session_ends("PUT", path + "/roles", R"({"roles":["images"]})");
  session_ends("PUT", path + "/password", R"({"password":"another good one"})");
  EXPECT_TRUE(
      coordinator::is_password(users->user("u-Auditor")->password, as_bytes("another good one"))
          .value());
  session_ends("DELETE", path, "");
  EXPECT_TRUE(std::any_of(audit.begin(), audit.end(), [](const auto& record) {
    return record.action == "user.remove" && record.object == "u-Auditor";
  }));
}

TEST_F(access_test, users_are_added_listed_and_refused) {
  const std::string path = "/custos/v1/users";
  const auto body = [](const std::string& name, const std::string& role,
                       const std::string& password) {
    return R"({"name":")" + name + R"(","roles":[")" + role + R"("],"password":")" + password +
           "\"}";
  };
  EXPECT_EQ(send("POST", path, body("zoe", "Auditor", "twelve chars")).status, 201U);
  const auto list = value_of(send("GET", path)).as_array();
  EXPECT_EQ(list.back().at("name").as_string(), "zoe");
  EXPECT_FALSE(list.back().as_object().contains("password"));
  EXPECT_EQ(send("POST", path, body("zoe", "Auditor", "twelve chars")).status, 201U);
  expect_error(send("POST", path, body("zoe", "Auditor", "twelve others")), 400, "ALREADY_EXISTS",
               "name");
  expect_error(send("POST", path, body("max", "None", "twelve chars")), 400, "INVALID_ARGUMENT",
               "/roles/0");
  expect_error(send("POST", path, body("max", "Auditor", "short")), 400, "INVALID_ARGUMENT",
               "/password");
  expect_error(send("GET", path + "/max"), 404, "NOT_FOUND", "user");
  EXPECT_EQ(send("PUT", "/custos/v1/roles/own", R"({"privileges":["Host.Tpm.Read"]})").status,
            204U);
  expect_error(send("PUT", "/custos/v1/roles/own", R"({"privileges":["Root"]})"), 400,
               "INVALID_ARGUMENT", "/privileges/0");
  expect_error(send("DELETE", "/custos/v1/roles/images"), 403, "UNAUTHORIZED", "role");
  EXPECT_EQ(send("DELETE", "/custos/v1/roles/own").status, 204U);
}

} // namespace custos::test

#include "actors/coordinator/api/contract.hpp"
#include "actors/coordinator/browsers/browser_calls.hpp"
#include "actors/coordinator/browsers/console_pages.hpp"

#include <gmock/gmock.h>

namespace custos::coordinator {

namespace {

using ::testing::HasSubstr;

class browsers : public ::testing::Test {
protected:
  http::response send(const std::string& method, const std::string& path,
                      std::vector<http::header> headers = {}) {
    http::request r;
    r.method = method;
    r.path = path;
    r.query["cookie"] = "true";
    r.headers = std::move(headers);
    r.headers.push_back({"Host", "custos.example.org"});
    const auto api = [this](http::request&& got, const http::responder& respond) {
      session = got.header_value("vmware-api-session-id");
      respond(answer);
    };
    http::response out;
    with_console(files, with_browser_calls(api))(std::move(r),
                                                 [&out](http::response a) { out = std::move(a); });
    return out;
  }
  static std::string field(const http::response& r, const std::string& name) {
    for (const auto& one : r.headers)
      if (one.name == name)
        return one.value;
    return {};
  }

  const http::header cookie{"Cookie", "a=b; __Host-custos-session=s-1"};
  console_files files{{"/index.html", "page"}, {"/assets/a.js", "script"}};
  http::response answer;
  std::string session;
};

} // namespace

TEST_F(browsers, get_a_session_that_scripts_cannot_read) {
  answer.status = 201;
  answer.body = R"("s-1")";
  const auto got = send("POST", "/api/session");
  EXPECT_EQ(got.status, 204U);
  EXPECT_EQ(got.body, "");
  EXPECT_EQ(field(got, "Set-Cookie"),
            "__Host-custos-session=s-1; Path=/; Secure; HttpOnly; SameSite=Strict");
  EXPECT_EQ(send("POST", "/api/session", {{"Sec-Fetch-Site", "cross-site"}}).status, 403U);
}

TEST_F(browsers, are_known_by_their_cookie_on_our_own_pages_only) {
  const auto session_from = [this](const http::header& where) {
    send("POST", "/api/anything", {cookie, where});
    return session;
  };
  EXPECT_EQ(session_from({"Sec-Fetch-Site", "same-origin"}), "s-1");
  EXPECT_EQ(session_from({"Origin", "https://custos.example.org"}), "s-1");
  for (const auto* const site : {"same-site", "cross-site"})
    EXPECT_EQ(session_from({"Sec-Fetch-Site", site}), "") << site;
  for (const auto* const origin :
       {"null", "http://custos.example.org", "https://custos.example.org:444"})
    EXPECT_EQ(session_from({"Origin", origin}), "") << origin;
}

TEST_F(browsers, without_credentials_are_sent_to_the_login_without_reaching_the_api) {
  const http::header own_page{"Sec-Fetch-Site", "same-origin"};
  const std::string caller = "/api/custos/v1/caller";
  EXPECT_EQ(send("GET", caller, {own_page}).status, 401U);
  EXPECT_EQ(send("GET", caller, {own_page, cookie}).status, answer.status);
  EXPECT_EQ(send("GET", caller, {own_page, {"Authorization", "Bearer x"}}).status, answer.status);
  EXPECT_EQ(send("GET", caller).status, answer.status);
}

TEST_F(browsers, lose_the_cookie_of_a_session_that_ended_and_open_no_dialog) {
  EXPECT_THAT(field(send("DELETE", "/api/session", {cookie}), "Set-Cookie"),
              HasSubstr("Max-Age=0"));
  answer = contract_error(make_error(errc::unauthenticated, "ended"));
  const auto got = send("GET", "/api/anything", {cookie});
  EXPECT_THAT(field(got, "Set-Cookie"), HasSubstr("Max-Age=0"));
  EXPECT_EQ(field(got, "WWW-Authenticate"), R"(Bearer realm="custos")");
  EXPECT_THAT(field(send("GET", "/api/anything"), "WWW-Authenticate"), HasSubstr("Basic"))
      << "programs are challenged";
}

TEST_F(browsers, get_the_console_or_hear_that_there_is_none) {
  const auto page = send("GET", "/");
  EXPECT_EQ(page.body, "page");
  EXPECT_EQ(field(page, "Cache-Control"), "no-cache");
  EXPECT_THAT(field(page, "Content-Security-Policy"), HasSubstr("default-src 'none'"));
  EXPECT_EQ(send("GET", "/assets/a.js").content_type, "text/javascript; charset=utf-8");
  EXPECT_EQ(send("POST", "/assets/a.js").body, "");
  files.clear();
  EXPECT_THAT(send("GET", "/").body, HasSubstr("not installed"));
}

} // namespace custos::coordinator

#include "actors/coordinator/browsers/browser_calls.hpp"

#include "actors/coordinator/api/contract.hpp"
#include "actors/coordinator/people/callers.hpp"
#include "adapters/http/cookie.hpp"
#include "adapters/http/origin.hpp"

#include <boost/algorithm/string/predicate.hpp>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace {

/// By its prefix no other host of the domain can set it (RFC 6265bis, 4.1.3.2).
const std::string session_cookie = "__Host-custos-session";
const std::string cookie_rules = "; Path=/; Secure; HttpOnly; SameSite=Strict";

bool wants_cookie(const http::request& r) {
  const auto given = r.query.find("cookie");
  const bool makes_session = r.path == "/api/session" || r.path == "/api/custos/v1/invitations" ||
                             r.path == "/api/custos/v1/account/credentials" ||
                             r.path == "/api/custos/v1/sign-in/sessions";
  return r.method == "POST" && makes_session && given != r.query.end() && given->second == "true";
}

/// False: the call has no such cookie, or says by a header who calls.
bool take_browser_session(http::request& r) {
  std::string id(http::cookie_in(r.header_value("Cookie"), session_cookie));
  if (id.empty() || !r.header_value(session_header).empty() ||
      !r.header_value("Authorization").empty())
    return false;
  r.headers.push_back({std::string(session_header), std::move(id)});
  return true;
}

/// Returns whether the console asks who is logged in, and has no credentials that could be wrong.
bool is_first_visit(const http::request& r) {
  return r.method == "GET" && r.path == "/api/custos/v1/caller" &&
         r.header_value("Sec-Fetch-Site") == "same-origin" && !r.peer &&
         r.header_value(session_header).empty() && r.header_value("Authorization").empty();
}

/// What an answer depends on, of a request that is gone by then.
struct browser_call {
  bool logs_in = false;
  bool logs_out = false;
  bool has_cookie = false;
};

http::response for_browser(http::response r, const browser_call& call) {
  for (auto& one : r.headers)
    if (one.name == "WWW-Authenticate" && one.value.starts_with("Basic"))
      one.value = R"(Bearer realm="custos")";
  r.headers.push_back({"X-Content-Type-Options", "nosniff"});
  if (call.logs_in && r.status == 201) {
    const std::string id(boost::json::parse(r.body).as_string()); // written by the coordinator
    r.headers.push_back({"Set-Cookie", session_cookie + "=" + id + cookie_rules});
    r.status = 204;
    r.body.clear();
  } else if (call.has_cookie && (call.logs_out || (r.status == 401 && !call.logs_in))) {
    r.headers.push_back({"Set-Cookie", session_cookie + "=; Max-Age=0" + cookie_rules});
  }
  return r;
}

} // namespace

http::handler with_browser_calls(http::handler next) {
  return [next = std::move(next)](http::request&& request, const http::responder& respond) {
    browser_call call;
    call.logs_in = wants_cookie(request);
    call.logs_out = request.method == "DELETE" && request.path == "/api/session";
    if (http::is_of_another_origin(request)) {
      if (call.logs_in)
        return respond(
            contract_error(make_error(errc::forbidden, "a page of another origin cannot log in")));
      request.peer = {};
      std::erase_if(request.headers,
                    [](const auto& one) { return boost::iequals(one.name, "Cookie"); });
    }
    call.has_cookie = take_browser_session(request);
    if (is_first_visit(request)) // Opening the login page is not an attempt worth an audit record.
      return respond(for_browser(
          contract_error(make_error(errc::unauthenticated, "nobody is logged in")), call));
    if (!call.logs_in && !call.has_cookie && request.header_value("Sec-Fetch-Site").empty())
      return next(std::move(request), respond);
    next(std::move(request),
         [call, respond](http::response r) { respond(for_browser(std::move(r), call)); });
  };
}

} // namespace custos::coordinator

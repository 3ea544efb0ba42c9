#include "actors/coordinator/vapi/vmware_clients.hpp"

#include "actors/coordinator/api/contract.hpp"
#include "actors/coordinator/people/callers.hpp"
#include "actors/coordinator/vapi/json_rpc.hpp"
#include "adapters/http/cookie.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"

#include <boost/json.hpp>

namespace custos::coordinator::vapi {

namespace bj = boost::json;

namespace {

/// A cookie counts like the header, if it is a program's: browsers send cookies along with what
/// pages of others ask for, and say so by an Origin (Fetch Standard, 3.2).
void take_session_cookie(http::request& request) {
  if (!request.header_value(session_header).empty() || !request.header_value("Origin").empty())
    return;
  const std::string id(http::cookie_in(request.header_value("Cookie"), session_header));
  if (!id.empty())
    request.headers.push_back({std::string(session_header), id});
}

/// Answers of /rest have their result or error in "value".
http::response in_old_form(http::response r) {
  boost::system::error_code unreadable;
  auto plain = bj::parse(r.body, unreadable);
  bj::object out;
  if (r.status < 300) {
    r.status = 200;
    if (plain.is_string()) {
      std::string cookie(session_header);
      cookie.append("=").append(plain.get_string());
      cookie.append("; Path=/; Secure; HttpOnly; SameSite=Strict");
      r.headers.push_back({"Set-Cookie", std::move(cookie)});
    }
    if (!plain.is_null())
      out["value"] = std::move(plain);
  } else {
    const std::string type(error_value(plain).at("ERROR").as_object().begin()->key());
    out = {{"type", type}, {"value", std::move(plain)}};
  }
  r.body = bj::serialize(out);
  return r;
}

/// POST makes a session, GET or ~action=get shows it, DELETE ends it.
void serve_old_session(http::request&& request, const http::responder& respond,
                       const http::handler& rest) {
  request.path = "/api/session";
  const auto action = request.query.find("~action");
  if (action != request.query.end() && action->second == "get")
    request.method = "GET";
  request.query.clear();
  rest(std::move(request), [respond](http::response r) { respond(in_old_form(std::move(r))); });
}

} // namespace

http::handler with_vmware_clients(std::string_view contract, http::handler rest) {
  const auto rpc = std::make_shared<const json_rpc>(contract, rest);
  return [rpc, rest = std::move(rest)](http::request&& request, const http::responder& respond) {
    take_session_cookie(request);
    if (request.path == "/rest/com/vmware/cis/session")
      return serve_old_session(std::move(request), respond, rest);
    if (request.path == "/api" && request.method == "POST")
      return rpc->handle(std::move(request), respond);
    rest(std::move(request), respond);
  };
}

} // namespace custos::coordinator::vapi

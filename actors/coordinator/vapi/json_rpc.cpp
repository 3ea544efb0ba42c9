#include "actors/coordinator/vapi/json_rpc.hpp"

#include "actors/coordinator/api/contract.hpp"
#include "actors/coordinator/people/callers.hpp"
#include "actors/coordinator/vapi/envelope.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/json/member.hpp"
#include "adapters/json/wiped.hpp"

#include <memory>
#include <optional>
#include <variant>

namespace custos::coordinator::vapi {

namespace bj = boost::json;

namespace {

constexpr std::size_t id_bytes_max = 256;

/// Why `request` is no call (JSON-RPC 2.0, 5.1).
struct no_call {
  int code;
  std::string message;
  bj::value id;
};

struct rpc_call {
  bj::value id; ///< comes back as it was
  std::string service;
  std::string operation;
  bj::object input{json::wiped_storage()};    ///< members of the "operation-input"
  bj::object security{json::wiped_storage()}; ///< who calls, perhaps with a password
};

http::response answer(const bj::value& id, const char* kind, bj::value content) {
  return json_body(bj::object{{"jsonrpc", "2.0"}, {"id", id}, {kind, std::move(content)}});
}

http::response refused(const no_call& why) {
  auto out = answer(why.id, "error", bj::object{{"code", why.code}, {"message", why.message}});
  out.status = 400;
  return out;
}

/// The result of an operation that failed, as REST would have said it.
bj::value failed(const std::string& rest_body) {
  boost::system::error_code unreadable;
  return bj::object{{"error", error_value(bj::parse(rest_body, unreadable))}};
}

bj::value failed(const error& e) {
  return failed(contract_error(e).body);
}

/// Of an error that only vAPI has.
bj::value no_operation(const std::string& what) {
  const bj::object message{{"id", "com.custos.not_found"},
                           {"default_message", what + ": there is no such operation"},
                           {"args", bj::array{bj::value(what)}}};
  const bj::object plain{{"error_type", "OPERATION_NOT_FOUND"}, {"messages", bj::array{message}}};
  return bj::object{{"error", error_value(plain)}};
}

bool is_id(const bj::value& v) {
  return v.is_null() || v.is_int64() || v.is_uint64() ||
         (v.is_string() && v.get_string().size() <= id_bytes_max);
}

/// Moves an object out of `from`; empty if it is missing or null. False: it is something else.
bool take(bj::object& from, std::string_view name, bj::object& to) {
  auto* const v = from.if_contains(name);
  if (v == nullptr || v->is_null())
    return true;
  if (!v->is_object())
    return false;
  to = std::move(v->get_object());
  return true;
}

/// Moves the only member out of an object, if it is the one expected.
bool take_only(bj::object& from, std::string_view name, bj::object& to) {
  return from.empty() || (from.size() == 1 && from.contains(name) && take(from, name, to));
}

/// {"STRUCTURE": {"operation-input": {...}}}; clients leave it out where there is nothing to say.
bool take_input(bj::object& params, bj::object& to) {
  bj::object value(json::wiped_storage());
  bj::object structure(json::wiped_storage());
  return take(params, "input", value) && take_only(value, "STRUCTURE", structure) &&
         take_only(structure, "operation-input", to);
}

std::variant<rpc_call, no_call> read_call(std::string_view body) {
  auto parsed = json::parse_wiped(body);
  if (!parsed)
    return no_call{-32700, parsed.failure().message, {}};
  rpc_call out;
  const auto* const id = parsed->if_contains("id");
  if (id != nullptr && is_id(*id))
    out.id = bj::value(*id, bj::storage_ptr());
  if (id == nullptr || !is_id(*id) || json::text_of(*parsed, "jsonrpc") != "2.0")
    return no_call{-32600, "expected jsonrpc 2.0 and an id", out.id};
  if (json::text_of(*parsed, "method") != "invoke")
    return no_call{-32601, "expected the method invoke", out.id};
  bj::object params(json::wiped_storage());
  bj::object context(json::wiped_storage());
  if (take(*parsed, "params", params) && take(params, "ctx", context) &&
      take(context, "securityCtx", out.security) && take_input(params, out.input)) {
    out.service = json::text_of(params, "serviceId");
    out.operation = json::text_of(params, "operationId");
  }
  if (out.service.empty() || out.operation.empty())
    return no_call{-32602, "expected serviceId, operationId, input and ctx", out.id};
  return out;
}

/// A text, or {"SECRET": text}.
std::string_view secret_in(const bj::object& from, std::string_view name) {
  const auto* v = from.if_contains(name);
  if (v != nullptr && v->is_object())
    v = v->get_object().if_contains("SECRET");
  return v == nullptr || !v->is_string() ? std::string_view() : std::string_view(v->get_string());
}

/// Says in headers who calls. What the call's own headers say counts before its body.
result<void> authenticate(http::request& request, const bj::object& security) {
  const auto scheme = json::text_of(security, "schemeId");
  if (scheme.empty() || !request.header_value(session_header).empty())
    return {};
  if (scheme.ends_with(".session_id")) {
    request.headers.push_back(
        {std::string(session_header), std::string(secret_in(security, "sessionId"))});
    return {};
  }
  if (!scheme.ends_with(".user_pass"))
    return make_error(errc::unauthenticated,
                      "expected the security scheme session_id or user_pass");
  crypto::wiped_text login(secret_in(security, "userName"));
  login.append(":").append(secret_in(security, "password"));
  const auto encoded = crypto::base64_of(crypto::secret_bytes(as_bytes(login.view())));
  std::string value = "Basic ";
  value.reserve(value.size() + encoded.size()); // no copy stays behind
  value += as_text(encoded.reveal_secret());
  request.headers.insert(request.headers.begin(), {"Authorization", std::move(value)});
  return {};
}

} // namespace

void json_rpc::handle(http::request&& request, const http::responder& respond) const {
  if (request.body.size() > anonymous_call_bytes_max)
    return serve_if_authenticated(std::move(request), respond);
  serve(std::move(request), respond);
}

void json_rpc::serve_if_authenticated(http::request&& request,
                                      const http::responder& respond) const {
  http::request who;
  who.method = "GET";
  who.path = "/api/custos/v1/caller";
  who.query["for"] = "json-rpc";
  who.headers = request.headers;
  who.remote = request.remote;
  who.peer = request.peer;
  who.deadline = request.deadline;
  // VMware's SDKs put the session into the body.
  const auto envelope = read_call(envelope_of(request.body, anonymous_call_bytes_max));
  std::optional<bj::value> id;
  if (const auto* const call = std::get_if<rpc_call>(&envelope)) {
    id = call->id;
    if (const auto fits = authenticate(who, call->security); !fits)
      return respond(answer(*id, "result", failed(fits.failure())));
  }
  const auto whole = std::make_shared<http::request>(std::move(request));
  rest_(std::move(who), [this, whole, id, respond](const http::response& r) {
    if (r.status < 400)
      return serve(std::move(*whole), respond);
    if (id)
      return respond(answer(*id, "result", failed(r.body)));
    respond(refused({-32600,
                     "the call has " + std::to_string(whole->body.size()) +
                         " bytes, expected at most " + std::to_string(anonymous_call_bytes_max) +
                         " without a session, a bearer token or a client certificate",
                     {}}));
  });
}

void json_rpc::serve(http::request&& request, const http::responder& respond) const {
  auto read = read_call(request.body);
  if (const auto* const why = std::get_if<no_call>(&read))
    return respond(refused(*why));
  const auto& call = std::get<rpc_call>(read);
  const auto* const operation = calls_.find(call.service, call.operation);
  if (operation == nullptr)
    return respond(answer(call.id, "result", no_operation(call.service + "." + call.operation)));
  auto fits = authenticate(request, call.security);
  if (fits)
    fits = calls_.fill(request, *operation, call.input);
  if (!fits)
    return respond(answer(call.id, "result", failed(fits.failure())));
  rest_(std::move(request), [this, operation, id = call.id, respond](const http::response& r) {
    if (r.status >= 400)
      return respond(answer(id, "result", failed(r.body)));
    auto output = calls_.output(*operation, r.body);
    respond(answer(id, "result",
                   output ? bj::object{{"output", *std::move(output)}} : failed(output.failure())));
  });
}

} // namespace custos::coordinator::vapi

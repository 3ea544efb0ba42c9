#include "bench/load/coordinator_client.hpp"

#include "actors/coordinator/people/callers.hpp"
#include "adapters/http/encoding.hpp"
#include "adapters/json/json.hpp"
#include "messages/protocol/contract_error.hpp"

#include <boost/json.hpp>

namespace custos::load {

namespace bj = boost::json;

namespace {

/// A call that reaches many hosts for the first time shakes hands with all of them.
constexpr std::chrono::seconds answer_time{120};
constexpr const char* session_path = "/api/session";

} // namespace

result<std::unique_ptr<coordinator_client>>
coordinator_client::connect(const target& coordinator, const std::string& trusted_pem,
                            const caller& who) {
  std::unique_ptr<coordinator_client> out(new coordinator_client);
  out->url_ = (coordinator.tls ? "https://" : "http://") + coordinator.authority;
  http::client_options o;
  o.trusted_pem = trusted_pem;
  if (who.certificate)
    o.identity = http::tls_identity{who.certificate->certificate.pem(), who.certificate->key};
  CUSTOS_TRY(out->client_, http::client::create(out->pool_, std::move(o)));
  if (!who.user.empty())
    CUSTOS_CHECK(out->sign_in(who));
  return out;
}

coordinator_client::~coordinator_client() {
  // If it does not get there, the session ends by itself.
  if (!headers_.empty())
    static_cast<void>(ask("DELETE", session_path));
  client_.reset();
  pool_.stop();
}

result<void> coordinator_client::sign_in(const caller& who) {
  crypto::wiped_text both(who.user);
  both.append(":").append(who.password);
  headers_ = {{"Authorization", "Basic " + crypto::base64(as_bytes(both))}};
  const auto id = ask("POST", session_path);
  headers_.clear();
  if (!id)
    return id.failure();
  if (!id->is_string())
    return make_error(errc::malformed, "expected the id of a session from " + url_);
  headers_ = {{std::string(coordinator::session_header), std::string(id->get_string())}};
  return {};
}

result<bj::value> coordinator_client::ask(const std::string& method, const std::string& path,
                                          const bj::value& body) {
  http::call call;
  call.method = method;
  call.url = url_ + path;
  call.headers = headers_;
  if (!body.is_null())
    call.body = bj::serialize(body);
  call.timeout = answer_time;
  const auto about = method + " " + call.url;
  const auto answer = client_->send_wait(std::move(call));
  if (!answer)
    return field_error(answer.failure().code, about, answer.failure().message);
  if (answer->status >= 300) {
    const auto refused = protocol::error_of_contract(*answer);
    return field_error(refused.code, about, refused.message);
  }
  if (answer->body.empty())
    return bj::value();
  auto parsed = json::parse_any(answer->body);
  if (!parsed)
    return field_error(errc::malformed, about, "the answer is no JSON");
  return parsed;
}

} // namespace custos::load

#include "actors/integrations/transit/transit_service.hpp"

#include "actors/integrations/transit/transit_api.hpp"
#include "adapters/http/request_reader.hpp"
#include "adapters/text/printable.hpp"
#include "messages/protocol/keyprovider/register/embedded_keys.hpp"

#include <boost/json.hpp>

namespace custos::integrations {

namespace {

std::string_view transit_token_in(const http::request& request) {
  constexpr std::string_view bearer = "Bearer ";
  if (const auto token = request.header_value("X-Vault-Token"); !token.empty())
    return token;
  const auto authorization = request.header_value("Authorization");
  return authorization.starts_with(bearer) ? authorization.substr(bearer.size()) : "";
}

crypto::wiped_text vault_error(const error& e) {
  const auto message = text::printable(e.field.empty() ? e.message : e.field + ": " + e.message);
  return boost::json::serialize(boost::json::object{{"errors", boost::json::array{message}}});
}

/// A small body is read before the refusal, because the client might otherwise miss the answer.
constexpr std::size_t unauthenticated_bytes_max = 32U << 10U;

error unknown_token() {
  return make_error(errc::forbidden, "permission denied: the token is missing or unknown; "
                                     "`custos-transit add` creates one on this host");
}

} // namespace

class transit_service::connection final : public conversation {
public:
  explicit connection(transit_service& service) : service_(service) {}

  next_step step(byte_view input, crypto::wiped_bytes& output) override {
    reader_.add(input);
    auto request = reader_.next();
    if (!request)
      return respond(request.failure(), false, output);
    received_ += input.size();
    if (!*request) {
      if (!is_authenticated_ && received_ > unauthenticated_bytes_max && !authenticate_early())
        return respond(unknown_token(), false, output);
      if (reader_.take_expectation())
        append(output, "HTTP/1.1 100 Continue\r\n\r\n");
      return next_step::wait_for_input;
    }
    auto& complete = **request;
    const auto outcome = serve(complete);
    for (auto& header : complete.headers)
      crypto::wipe(header.value.data(), header.value.size());
    // A client does not read the body of a response to HEAD, so that connection cannot continue.
    return respond(outcome, reader_.keeps_alive() && is_authenticated_ && complete.method != "HEAD",
                   output);
  }

  [[nodiscard]] bool is_authenticated() const override { return is_authenticated_; }

private:
  bool authenticate_early() {
    http::request head;
    head.headers = reader_.pending_headers();
    is_authenticated_ = service_.keyring_for(transit_token_in(head)) != nullptr;
    for (auto& header : head.headers)
      crypto::wipe(header.value.data(), header.value.size());
    return is_authenticated_;
  }

  result<crypto::wiped_text> serve(const http::request& request) {
    const auto token = transit_token_in(request);
    const auto keys = service_.keyring_for(token);
    is_authenticated_ = keys != nullptr;
    if (!keys)
      return unknown_token();
    auto outcome = serve_transit(*keys, request);
    if (!outcome)
      service_.given_.log_failure(client_name_in(token), outcome.failure());
    return outcome;
  }

  static next_step respond(const result<crypto::wiped_text>& outcome, bool stays_open,
                           crypto::wiped_bytes& output) {
    const auto body = outcome ? *outcome : vault_error(outcome.failure());
    const auto status = outcome ? 200 : http_status_of(outcome.failure().code);
    append(output, http::json_response_head(status, body.size(), stays_open));
    append(output, body);
    return stays_open ? next_step::proceed : next_step::close;
  }

  transit_service& service_;
  http::request_reader reader_{transit_body_bytes_max};
  std::size_t received_ = 0;
  bool is_authenticated_ = false;
};

std::unique_ptr<conversation> transit_service::accept() {
  return std::make_unique<connection>(*this);
}

void transit_service::register_client(const std::string& name) {
  const auto record = given_.find_client(name);
  const auto sealed = record ? keyring_for(name, *record)->seal({}, {}) : record.failure();
  if (!sealed)
    given_.log_failure(name, sealed.failure());
}

void transit_service::sweep() {
  const std::lock_guard guard(mutex_);
  for (const auto& [name, keys] : keyrings_)
    keys->sweep();
}

std::shared_ptr<keyring> transit_service::keyring_for(std::string_view token) {
  const std::string name(client_name_in(token));
  if (name.empty())
    return nullptr;
  const auto record = given_.find_client(name);
  if (!record && record.failure().code != errc::not_found)
    given_.log_failure(name, record.failure());
  if (!record || !crypto::equal(record->token_sha256, crypto::sha256(as_bytes(token))))
    return nullptr;
  return keyring_for(name, *record);
}

std::shared_ptr<keyring> transit_service::keyring_for(const std::string& name,
                                                      const client_record& record) {
  keyring_settings settings{record.provider, record.host_group,
                            std::string(keyprovider::transit_context_prefix) + name, given_.cache_s,
                            record.also_open};
  const std::lock_guard guard(mutex_);
  auto& keys = keyrings_[name];
  if (!keys || keys->settings() != settings)
    keys = std::make_shared<keyring>(std::move(settings), given_.agent, given_.now);
  return keys;
}

} // namespace custos::integrations

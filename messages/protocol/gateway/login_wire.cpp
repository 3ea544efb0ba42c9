#include "messages/protocol/gateway/login_wire.hpp"

#include "adapters/json/json.hpp"

#include <boost/json.hpp>

namespace custos::gateway {

bool is_login_audience(std::string_view audience) {
  constexpr std::string_view allowed =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-:/";
  return !audience.empty() && audience.size() <= login_audience_bytes_max &&
         audience.find_first_not_of(allowed) == std::string_view::npos &&
         !audience.starts_with("custos-");
}

result<issue_login_token> decode_login_request(std::string_view body) {
  constexpr std::size_t request_bytes_max = 1024;
  CUSTOS_TRY(auto o, json::parse_object(body, request_bytes_max));
  issue_login_token out;
  CUSTOS_TRY(out.audience, o.string("audience", login_audience_bytes_max));
  CUSTOS_CHECK(o.finish());
  if (!is_login_audience(out.audience))
    return field_error(errc::invalid_argument, "/audience",
                       std::string("expected ").append(login_audience_form));
  return out;
}

std::string encode_login_token(const login_token_issued& issued) {
  return boost::json::serialize(
      boost::json::object{{"token", issued.token}, {"expires", issued.expires}});
}

} // namespace custos::gateway

#pragma once
// Consumer principals at a node: who outside the trust authority may ask how it stands, by tokens
// of an issuer that was made known to it. A token counts only on the connection it was made for: it
// names the client certificate (RFC 8705, 3.1). Pure.

#include "adapters/http/http.hpp"
#include "messages/config.hpp"

#include <string>
#include <string_view>

namespace custos::gateway {

/// `typ` and `aud` of the tokens.
inline constexpr std::string_view consumer_token_type = "custos-consumer+jwt";
inline constexpr std::string_view consumer_audience = "custos-trust-authority";

/// The `sub` of a principal's tokens: "name@domain".
std::string subject_of(const std::string& name, const std::string& domain);

/// Whose token the request has, as "name@domain". The key is named by its thumbprint (RFC 7638); it
/// is that of a signing certificate of the issuer, which must be valid now. errc::unauthenticated
/// without a token, errc::token_invalid.
result<std::string> consumer_of(const http::request& request, const config_snapshot& config,
                                crypto::unix_seconds now);

} // namespace custos::gateway

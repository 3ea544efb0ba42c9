#pragma once
// The request and the response with which a host gets a login token (docs/reference/node-api.md).

#include "messages/keys.hpp"

#include <string_view>

namespace custos::gateway {

inline constexpr const char* login_tokens_path = "/attestation/v1/login-tokens";
inline constexpr std::size_t login_audience_bytes_max = 128;
inline constexpr std::string_view login_audience_form =
    "1-128 characters of A-Z a-z 0-9 . _ - : / that do not begin with custos-";

/// Returns whether the text has login_audience_form. The prefix is reserved for the audiences of
/// our other tokens, so that no service that accepts login tokens accepts those too.
bool is_login_audience(std::string_view audience);

/// Reads the body of a request. Fails if the audience is missing or invalid.
result<issue_login_token> decode_login_request(std::string_view body);
/// Returns the body of the response.
std::string encode_login_token(const login_token_issued& issued);

} // namespace custos::gateway

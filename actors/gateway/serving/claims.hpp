#pragma once
// Claims of tokens whose signature holds (RFC 7519, 4). Pure. Errors are errc::token_invalid; check
// names the rule: token-claims, token-audience, token-expired, token-not-yet.

#include "messages/error.hpp"

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace custos::gateway {

/// How far clocks may differ.
inline constexpr std::int64_t token_leeway_s = 60;

error bad_claim(std::string_view check, std::string_view claim, std::string message);

result<boost::json::object> claims_of(std::string_view payload);
/// Nothing if it is missing, empty or no text.
std::optional<std::string> text_claim(const boost::json::object& claims, std::string_view name);
/// A text, or a list of them.
std::vector<std::string> list_claim(const boost::json::object& claims, std::string_view name);
/// For this audience, not expired (`exp` must be there), and not from the future (`nbf`).
result<void> check_claims(const boost::json::object& claims, std::string_view audience,
                          std::int64_t now);

} // namespace custos::gateway

#pragma once
// The Authorization field of requests. Pure.

#include <optional>
#include <string_view>

namespace custos::gateway {

/// What follows the scheme (RFC 9110, 11.4); nothing: it is another one.
std::optional<std::string_view> credentials_of(std::string_view authorization,
                                               std::string_view scheme);

} // namespace custos::gateway

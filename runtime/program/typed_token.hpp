#pragma once
// Join and login tokens as people copy them: with a prefix that shows their kind, and often with
// quotes or line breaks.

#include "messages/error.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace custos::runtime {

enum class token_use : std::uint8_t { server, host, login };

/// Returns the token with the prefix for its use, such as "custos_host_".
std::string with_token_prefix(token_use use, std::string_view token);
/// Returns the link with which a login token is accepted in a browser. `custos login` takes it too.
std::string invitation_link(std::string_view console_url, std::string_view token);

/// Returns the token in `typed` as it was issued. Fails if it is incomplete, or has the prefix for
/// another use. No error contains the token.
result<std::string> clean_token(std::string_view typed, token_use use);

/// Does the same for the content of a file. Also fails if that cannot be read.
result<std::string> read_token_file(const std::string& file, token_use use);

/// Does the same for an argument that is a token, a file, or "-" for standard input.
result<std::string> read_token_argument(const std::string& argument, token_use use);

} // namespace custos::runtime

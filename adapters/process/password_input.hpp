#pragma once
// Passwords as people and scripts give them: never as an argument, which others on the machine see.

#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <string>

namespace custos::runtime {

/// The first line of a file, or of standard input for "-"; in UTF-8 if a byte order mark says how
/// it was saved, and neither the mark nor the line's end is part of it. Without a file the terminal
/// is asked, which shows nothing of it; twice if it is a new one. Errors name --password-file:
/// errc::invalid_argument without file and terminal, or when both answers differ.
result<crypto::secret_bytes> read_password(const std::string& file, const std::string& whose,
                                           bool is_new);

} // namespace custos::runtime

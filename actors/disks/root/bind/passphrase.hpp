#pragma once

#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <string>

namespace custos::root {

/// Returns all bytes of `key_file` ("-" is standard input), or, if that is empty, a password as
/// runtime::read_password() reads it. Fails if the file is unreadable or too large for cryptsetup.
result<crypto::secret_bytes> read_passphrase(const std::string& password_file,
                                             const std::string& key_file,
                                             const std::string& device);

} // namespace custos::root

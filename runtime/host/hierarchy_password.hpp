#pragma once
// Passwords of the TPM's hierarchies, as administrators give them: in a file, never as an argument
// or in the environment, which others on the machine see.

#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <string>
#include <string_view>

namespace custos::runtime {

/// The first line of a file; "credential:NAME" is the file of that name in $CREDENTIALS_DIRECTORY,
/// where systemd shows a service its credentials. What begins with "hex:" is octets in hexadecimal,
/// as for tpm2-tools. Null for an empty `from`. Errors name the option.
result<crypto::secret_ptr> read_hierarchy_password(std::string_view option,
                                                   const std::string& from);

} // namespace custos::runtime

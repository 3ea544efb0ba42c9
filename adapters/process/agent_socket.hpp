#pragma once
// The client side of the host agent's socket (docs/hosts/keys-for-programs.md).

#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

namespace custos::runtime {

/// Sends one line and returns the response. Fails with errc::unavailable, with errc::timeout after
/// `timeout_s`, or with errc::forbidden if the agent does not accept this user.
result<crypto::secret_bytes> ask_local(const std::string& path, byte_view line, unsigned timeout_s);

} // namespace custos::runtime

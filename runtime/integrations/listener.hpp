#pragma once
// Opens the listening sockets of services that only programs on this machine may reach.

#include "adapters/files/descriptor.hpp"
#include "messages/error.hpp"

namespace custos::integrations {

/// Listens on a Unix socket with the given mode if `address` is an absolute path, and otherwise on
/// a loopback address and port. It replaces only a socket file on which no process listens. Fails
/// with errc::invalid_argument for any other address, and otherwise with errc::io_failure.
result<files::descriptor> listen_locally(const std::string& address, unsigned mode);

} // namespace custos::integrations

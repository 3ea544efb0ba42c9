#pragma once
// Calls the system's resolver.

#include "adapters/net/lookups.hpp"

namespace custos::net {

/// Returns the addresses of a name, or sets `failed`. It blocks, and gives each name server a
/// second.
addresses ask_name_servers(const std::string& host, error_code& failed);

} // namespace custos::net

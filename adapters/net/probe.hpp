#pragma once
// Finds out whether this machine can resolve a name and reach a port there.

#include "adapters/net/lookups.hpp"

#include <chrono>

namespace custos::net {

/// Calls `done` once, without an error if the other machine accepts or refuses a connection.
void probe(const asio::any_io_executor& on, const std::string& host, std::uint16_t port,
           std::chrono::milliseconds timeout, std::function<void(error_code)> done);

} // namespace custos::net

#pragma once
// Prints the answers and refusals of the agent.

#include "actors/host/client/agent_client.hpp"

namespace custos::runtime {

/// Prints what went wrong, and gives the exit code that fits.
int complain(const error& e);

/// Prints the agent's answer to `op`; exit 0 if `good` of it.
result<int> print_answer(const std::string& socket, const char* op,
                         bool (*good)(json::object& answer));

} // namespace custos::runtime

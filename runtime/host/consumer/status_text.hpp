#pragma once
// Puts the agent's answers into sentences for a terminal. Pure.

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <string>

namespace custos::runtime {

/// Describes the answer to "status" or "attest" in filtered lines. `now` is in Unix seconds.
std::string status_in_words(const boost::json::object& status, std::int64_t now);

/// Describes the answer to "rewrap" in filtered lines.
std::string rewrap_in_words(const boost::json::object& rewrap);

} // namespace custos::runtime

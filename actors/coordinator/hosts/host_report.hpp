#pragma once
// Reads the status that a host reports of itself. Root on the host controls every byte of it, and
// it goes into answers that cover all hosts. Pure.

#include "messages/error.hpp"

#include <boost/json/fwd.hpp>
#include <cstddef>
#include <string>
#include <string_view>

namespace custos::coordinator {

inline constexpr std::size_t host_report_bytes_max = 256U << 10U;
inline constexpr std::size_t reported_text_bytes_max = 2048;

/// Returns whether `state` is one of the states that an agent has.
bool is_agent_state(std::string_view state);

/// Returns the members of a host's status that the schema knows, with long texts shortened. Fails
/// if the document is too large, has no valid `state`, or has a member of the wrong type or range.
result<boost::json::object> read_host_report(std::string_view body);

} // namespace custos::coordinator

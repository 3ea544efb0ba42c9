#pragma once
// Reads changes of the configuration that are only to be judged. Pure.

#include "messages/error.hpp"
#include "messages/host_verdict.hpp"

#include <string_view>

namespace custos::gateway {

/// Reads {"put": [{"kind", "name", "object"}], "erase": [{"kind", "name"}]}.
result<simulate_changes> proposed_changes_of(std::string_view body);

} // namespace custos::gateway

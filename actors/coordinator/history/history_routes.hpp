#pragma once

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Adds the audit log of the whole site, and the series for charts.
void add_history_operations(operations& to, const rooms& in);

} // namespace custos::coordinator

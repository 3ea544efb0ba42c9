#pragma once

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Adds the report for auditors.
void add_report_operations(operations& to, const rooms& in);

} // namespace custos::coordinator

#pragma once
// The operation that names the hosts which a change would affect, without making the change.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

void add_change_preview_operation(operations& to, const rooms& in);

} // namespace custos::coordinator

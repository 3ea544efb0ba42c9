#pragma once
// The operations on single keys: listing the register, revoking and forgetting.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

void add_key_register_operations(operations& to, const rooms& in);

} // namespace custos::coordinator

#pragma once
// Tells the repetition of a deletion from a typing error, when the object has left no trace.

#include "actors/coordinator/api/call.hpp"

namespace custos::coordinator {

/// Returns whether the journal has a change that this task's operation made to the same object.
bool repeats_recent_change(const call& c);

} // namespace custos::coordinator

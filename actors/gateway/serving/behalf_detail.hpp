#pragma once
// Names the person and the task in the audit record of a call that the coordinator made.

#include "actors/gateway/serving/call_record.hpp"

#include <string>

namespace custos::gateway {

/// Returns `detail` followed by {"for":NAME,"task":ID}, as in the records of configuration changes.
/// Empty members are left out, and so is an empty object.
std::string with_behalf(std::string detail, const on_behalf& whom);

} // namespace custos::gateway

#pragma once
// Some operations write only the inventory or a setting, and yet decide where secrets go or which
// machine gets keys. Such a call also needs the privileges of what it causes.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Adds the guards to the rows of a complete table.
void guard_indirect_effects(operations& table, const rooms& in);

/// Fails with errc::forbidden, giving the reason, unless the caller has the privilege.
result<void> require_privilege(const call& c, privilege needed, const std::string& because);

} // namespace custos::coordinator

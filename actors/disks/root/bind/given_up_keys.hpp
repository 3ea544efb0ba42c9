#pragma once
// The keys of volumes that are no longer bound. The host reports them again every hour, because no
// node may have answered at first, and because a restore takes the register back in time.

#include "actors/disks/root/bound_volume.hpp"

namespace custos::root {

/// Lets the register know that no header has this key any more, and remembers to repeat that. The
/// caller holds the lock of the settings. Prints a remark if it cannot do either.
void give_up_key(const host::agent_address& agent, const folders& in, const std::string& uuid,
                 const host::root_token& token);

/// Repeats the reports of the last 60 days, except for volumes that are bound again. Fails if the
/// list cannot be read or written.
result<void> repeat_given_up_keys(const host::agent_address& agent, const folders& in);

} // namespace custos::root

#pragma once
// Takes over a key slot that an earlier release has made without a record.

#include "actors/disks/root/bound_volume.hpp"

namespace custos::root {

/// Claims the slot of a data volume's key. That of a root volume is claimed at the next boot.
void try_to_claim_key_slot(const host::agent_address& agent, luks::volume& volume,
                           const host::root_token& token);

} // namespace custos::root

#pragma once
// Decides with the gate's own checks whether a host can open a key in the register. Pure.

#include "actors/keyprovider/gate/gate.hpp"
#include "messages/protocol/held_key.hpp"
#include "messages/protocol/keyprovider/register/register_entry.hpp"

namespace custos::keyprovider {

/// Returns false only for a native provider, because key servers' keys are not in the
/// configuration.
bool may_have_primary_key(const key_provider& provider, const std::string& id);

/// Returns whether a host in good standing gets this key. A root disk's key is judged for the
/// initramfs, and any other key for the running system.
bool may_open_entry(const register_entry& entry, const token_facts& token,
                    const config_snapshot& config);

/// Returns the same for a key that the host reports, and that the register may lack. It cannot
/// check revocations, because only an opened key has an id.
bool may_open_held_key(const protocol::held_key& key, const key_provider& provider,
                       const token_facts& token, const config_snapshot& config);

} // namespace custos::keyprovider

#pragma once
// Describes a ciphertext for the host's report. Pure.

#include "messages/bytes.hpp"
#include "messages/protocol/held_key.hpp"

namespace custos::host {

/// Returns what the gate decides on. Fails if the ciphertext is damaged.
result<protocol::held_key> traits_of_key(byte_view ciphertext, byte_view context);

} // namespace custos::host

#pragma once
// Finds the keys from an earlier release that open more widely than new ones would. Pure.

#include "actors/keyprovider/register/register_table.hpp"
#include "messages/config.hpp"
#include "messages/protocol/impact/impact.hpp"

namespace custos::keyprovider {

/// Returns an item of the kind "root_keys" for each provider that still gives root keys to running
/// systems, and one of the kind "machine_keys" for each that still gives the keys of virtual
/// machines to every admitted host.
std::vector<protocol::unmatched_name> keys_left_open(const register_table& table,
                                                     const config_snapshot& config);

} // namespace custos::keyprovider

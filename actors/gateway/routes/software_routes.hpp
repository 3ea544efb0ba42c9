#pragma once
// The routes that report on software, and the one check that its claim adds to writes.

#include "actors/gateway/node_ports.hpp"

namespace custos::gateway {

/// Fails if the write makes a provider with keys of root disks require packaged software.
async<> check_spares_root_disks(const node_ports& ports, object_kind kind, std::string name,
                                std::string_view document);

} // namespace custos::gateway

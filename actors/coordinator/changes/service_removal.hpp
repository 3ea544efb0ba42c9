#pragma once
// Asks for consent before the hosts of a trusted cluster lose their last service of a kind.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Fails as require_consent() does, unless the cluster has no hosts.
async<> confirm_loss_of_services(const rooms& in, const call& c, std::string cluster);

} // namespace custos::coordinator

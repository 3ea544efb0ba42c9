#pragma once
// The overview for the other parts of the coordinator that show its findings.

#include "actors/coordinator/rooms.hpp"
#include "messages/protocol/overview.hpp"

namespace custos::coordinator {

/// Asks nodes and hosts, and returns what a caller with these privileges may see, with the
/// findings. A `patience` of zero is the usual one. If `answers` is not null, it receives the
/// answers of the hosts that were asked.
later<protocol::overview> site_overview(const rooms& in, privilege_set may,
                                        std::chrono::milliseconds patience, bool with_hosts = true,
                                        statuses_by_cluster* answers = nullptr);

} // namespace custos::coordinator

#pragma once
// Closes the enrolment of a cluster that an earlier release has created with open enrolment. That
// happens only once, so an enrolment that is opened afterwards stays open.

#include "actors/coordinator/rooms.hpp"

#include <string>

namespace custos::coordinator {

/// Returns whether the cluster's enrolment is known to have been closed, so that it can only be
/// open by an administrator's choice. It may wait for the disk.
bool was_enrolment_closed(const coordinator_ports& ports, const std::string& cluster,
                          std::int64_t now);

/// Closes each enrolment that nobody has chosen to open, if all hosts of the inventory are bound
/// and no host would lose a key. It must start on the actor. A failure is left to the next round.
later<void> close_unneeded_enrolments(const rooms& in);

} // namespace custos::coordinator

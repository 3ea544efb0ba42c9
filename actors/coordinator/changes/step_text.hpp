#pragma once
// Describes a step of a change, for scripts and for people.

#include "actors/coordinator/changes/change_steps.hpp"

namespace custos::coordinator {

/// Returns the stored object and its changed members, as in "changed hosts/web-1 (quarantined)".
std::string summary_of_step(const change_step& step);

/// Returns an everyday step in the guide's words, as in "quarantined web-1", and the summary of any
/// other step.
std::string description_of_step(const change_step& step);

} // namespace custos::coordinator

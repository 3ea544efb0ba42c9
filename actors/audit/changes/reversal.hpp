#pragma once
// The commands that reverse changes. Pure.

#include "actors/audit/changes/logged_change.hpp"

namespace custos::audit {

/// Returns a `custos` command, quoted for a shell, that restores the state before the change.
/// Returns an empty text if no command restores all of it, or if the record has shortened or left
/// out one of the earlier values.
std::string reverse_command(const logged_change& change);

} // namespace custos::audit

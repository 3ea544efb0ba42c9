#pragma once
// Helpers for calls that have several effects, or none.

#include "actors/coordinator/api/call.hpp"

#include <string>
#include <vector>

namespace custos::coordinator {

/// Asks one question about all of these sentences, like require_consent(). Passes if there are
/// none.
result<void> require_consent_to_all(const call& c, const std::vector<std::string>& effects);

/// Keeps a call whose result already holds out of `custos audit changes`. It still gets a record.
void note_no_change(call& c);

} // namespace custos::coordinator

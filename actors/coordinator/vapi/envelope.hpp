#pragma once
// The envelope of a JSON-RPC call is everything but its input: its id, operation and caller.

#include "messages/secrets/wiped_text.hpp"

#include <cstddef>
#include <string_view>

namespace custos::coordinator::vapi {

/// Returns the call's text with an empty object in the place of `params.input`, or an empty text if
/// that is still longer than `bytes_max`. It skips the input in one pass and validates nothing.
crypto::wiped_text envelope_of(std::string_view call, std::size_t bytes_max);

} // namespace custos::coordinator::vapi

#pragma once
// Signing in to the console through the site's OpenID Connect provider (docs/decisions/0071).

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Seals the client's secret with the newest key, as is needed after a rekey.
result<void> seal_client_secret_again(const rooms& in);

} // namespace custos::coordinator

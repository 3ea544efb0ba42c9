#pragma once
// A token grants no more than its creator could grant at the time of its use.

#include "actors/coordinator/hosts/host_tokens.hpp"
#include "actors/coordinator/people/callers.hpp"

namespace custos::coordinator {

/// Returns the token's limits, narrowed to the rights that its creator has now. Fails if the
/// creator could no longer make it. The rights of a person from an identity provider are not known
/// here, so that person's token keeps its limits.
result<token_limits> current_limits(const access_control& known,
                                    const host_tokens::redeemed& token);

} // namespace custos::coordinator

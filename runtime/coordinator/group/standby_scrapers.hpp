#pragma once
// Checks the client certificates at the metrics port of a standby, as the active coordinator would.

#include "runtime/coordinator/coordinator_process.hpp"
#include "runtime/coordinator/group/group_runner.hpp"
#include "runtime/server/ops_server.hpp"

namespace custos::runtime {

/// Returns a check that fails for a key of the site that is not accepted, and reports the use of
/// any other to the nodes. `pool` and `runner` must outlive it.
result<withdrawal_check> check_for_standby(http::io_pool& pool, const group_runner& runner,
                                           const coordinator_identities& identities);

} // namespace custos::runtime

#pragma once
// The whole coordinator process. It starts the active coordinator for each tenure, and a standby in
// between. A single coordinator is always active, and becomes a group when another one joins it.

#include "runtime/coordinator/coordinator_process.hpp"

namespace custos::runtime {

std::unique_ptr<server_process> make_coordinator(const coordinator_options& options);

} // namespace custos::runtime

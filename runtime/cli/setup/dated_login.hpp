#pragma once
// On an upgraded site, the file with the coordinator's client certificate keeps its expiry date.

#include "runtime/cli/session.hpp"

namespace custos::cli {

/// Returns the options of as_local_coordinator() with a certificate that nodes accept. If a dated
/// one is not valid now, its successor takes its place. Fails if none of `nodes` issues that.
result<global_options> with_valid_certificate(global_options local,
                                              const std::vector<std::string>& nodes);

} // namespace custos::cli

#pragma once
// On an upgraded site, the file with the coordinator's client certificate keeps its expiry date.

#include "cli/session.hpp"

namespace custos::cli {

/// Returns the options of as_local_coordinator() with a certificate that nodes accept. If a dated
/// one is not valid now, its successor takes its place. It waits for nodes that are starting, and
/// fails if none of `nodes` issues the successor.
result<global_options> with_valid_certificate(const session& s, global_options local,
                                              const std::vector<std::string>& nodes);

} // namespace custos::cli

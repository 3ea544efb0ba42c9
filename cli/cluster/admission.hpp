#pragma once
// Asks a cluster to admit a new node, with only the join token to recognise the cluster by.

#include "cli/session.hpp"
#include "cluster/store/bootstrap.hpp"

#include <string>

namespace custos::cli {

/// Returns the cluster's answer. The token's secret is sent only to a node whose CA has the
/// fingerprint in the token.
result<std::string> request_admission(const session& s, const cluster::join_attempt& attempt,
                                      bool checks_address = false);

} // namespace custos::cli

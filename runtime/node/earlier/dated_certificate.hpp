#pragma once
// What a node does while it has a certificate from an earlier release, with an expiry date.

#include "cluster/store/node_store.hpp"

namespace custos::runtime {

/// Returns `stored`, or `fallback` if the certificate of `stored` has an expiry date.
cluster::node_identity undated_or(const cluster::node_identity& stored,
                                  const cluster::node_identity& fallback);

} // namespace custos::runtime

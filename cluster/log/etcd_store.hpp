#pragma once
// A log_store in etcd. docs/decisions/0047 lists its keys.

#include "adapters/etcd/client.hpp"
#include "cluster/log/log_store.hpp"

namespace custos::cluster {

/// Returns a store that uses only keys that begin with `prefix`. It connects at its first call.
std::shared_ptr<log_store> make_etcd_store(etcd::client_options options, std::string prefix);

} // namespace custos::cluster

#pragma once
// Turns the options for etcd into the runner that a replicated log needs.

#include "cluster/log/store_runner.hpp"
#include "runtime/replication/options.hpp"

namespace custos::runtime {

/// Returns the prefix of all keys, with a slash at its end.
std::string etcd_folder(const etcd_options& options);

/// Returns null if etcd is not configured. `log_name` is unique to the log, and becomes part of its
/// keys. The log's encryption key is derived from `secret`. Errors name the option or file.
result<std::unique_ptr<cluster::store_runner>>
open_etcd(const etcd_options& options, const std::string& log_name, byte_view secret);

} // namespace custos::runtime

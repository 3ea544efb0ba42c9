#pragma once
// The part of `custos cluster rekey` that ends with the servers and the stored login on new keys.

#include "runtime/cli/session.hpp"

namespace custos::cli {

/// Returns whether a call may succeed once the servers have restarted or caught up.
bool may_pass_in_rekey(const error& e);

/// Fails unless every node and coordinator answers and can take part. Changes nothing.
result<void> check_servers_for_rekey(session& s);

/// Replaces the nodes' own keys and the data key, and has a node commit the rekey. The session is
/// of no use afterwards. After a failure, the rekey may or may not have been committed.
result<void> switch_keys(session& s);

/// Installs the new login if a rekey from this login has been committed. Returns whether it has.
result<bool> install_new_login(const std::filesystem::path& login);

/// Restores what switch_keys() had to change: logs in etcd, and the algorithm that signs tokens.
result<void> restore_settings(session& s);

} // namespace custos::cli

#pragma once
// The part of `custos cluster rekey` that ends with the servers and the stored login on new keys.

#include "cli/session.hpp"

namespace custos::cli {

/// Fails unless every node and coordinator answers and can take part. Changes nothing.
result<void> check_servers_for_rekey(session& s);

/// Replaces the nodes' own keys and the data key, and has a node commit the rekey. The session is
/// of no use afterwards. After a failure, the rekey may or may not have been committed.
result<void> switch_keys(session& s);

/// Installs the new login if a rekey from this login has been committed. Returns whether it has.
result<bool> install_new_login(const std::filesystem::path& login);

/// Returns whether this login has switched the servers, but has not done the steps after that.
bool has_interrupted_rekey(const std::filesystem::path& login);
/// Makes the next `custos cluster rekey` from this login begin a new rekey.
result<void> forget_interrupted_rekey(const std::filesystem::path& login);

/// Restores what switch_keys() had to change: logs in etcd, and the algorithm that signs tokens.
result<void> restore_settings(session& s);

} // namespace custos::cli

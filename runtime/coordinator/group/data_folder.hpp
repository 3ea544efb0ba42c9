#pragma once
// The stores in a coordinator's data directory. A single coordinator has db/ and tasks/. A member
// of a group has group/ in their place, with the replicated log and both stores in it.

#include "adapters/crypto/x509.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "cluster/group/roster.hpp"
#include "cluster/secrets/key_vault.hpp"

namespace custos::runtime {

/// All coordinators of a group have these. The CA issues the certificates of their link.
struct group_keys {
  crypto::key ca_key;
  crypto::certificate ca;

  /// Returns 32 hexadecimal digits that identify the group.
  [[nodiscard]] std::string group_id() const;
};

result<group_keys> generate_group_keys();
/// Returns the prefix that the keys of the store "db" or "tasks" have in the store of a group.
std::string shared_prefix_of(const char* store_name);

/// Creates the directory unless it exists. Fails if a later release has written it.
result<void> prepare_data_folder(const std::filesystem::path& data_dir);
bool belongs_to_group(const std::filesystem::path& data_dir);

// Each of the following fails with errc::unavailable while another process has the store open.

/// Opens or creates the store "db" or "tasks" of a single coordinator.
result<std::shared_ptr<rocksdb::kv_store>> open_single_store(const std::filesystem::path& data_dir,
                                                             const char* name);
result<std::shared_ptr<rocksdb::kv_store>> open_group_store(const std::filesystem::path& data_dir);
result<group_keys> load_group_keys(const rocksdb::kv_store& store, const cluster::key_vault& vault);
/// Replaces the keys in the store of a group.
result<void> store_group_keys(rocksdb::kv_store& store, const group_keys& keys,
                              const cluster::key_vault& vault);

/// Turns a single coordinator into the only member of a new group. After a crash, the directory is
/// either as before or converted. The old stores are kept as db.format-1 and tasks.format-1.
result<void> found_group(const std::filesystem::path& data_dir,
                         const cluster::group::roster_entry& own, const cluster::key_vault& vault);
/// Creates the empty store of a coordinator that the group has admitted.
result<void> enter_group(const std::filesystem::path& data_dir, const group_keys& keys,
                         raft::replica_id self, const raft::membership& members,
                         const cluster::key_vault& vault);
/// Turns a member into a single coordinator with every change that it has received. Returns the
/// index of the last of them.
result<raft::log_index> leave_group(const std::filesystem::path& data_dir);

} // namespace custos::runtime

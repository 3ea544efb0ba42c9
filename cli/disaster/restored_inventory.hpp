#pragma once
// Adapts the store of a coordinator from a backup to the one server that is being restored.

#include "cli/disaster/later_changes.hpp"

namespace custos::cli {

struct restored_node {
  std::string name;
  std::string url;
  std::string ca_pem; ///< For a trial, this is not the CA of the backup.
};

struct restored_inventory {
  std::string cluster;                ///< The id of the restored cluster in the inventory.
  std::vector<std::string> old_names; ///< The names and addresses under which hosts know its nodes.
  std::vector<std::string> old_urls;  ///< Those of the nodes in the backup.
  std::vector<rocksdb::kv_entry> entries;
};

/// Puts `node` in place of the cluster's nodes, and repeats the `later` withdrawals. Without any
/// entries, it makes an inventory as `custos init` does. Fails if they belong to another site.
result<restored_inventory> adapt_inventory(const std::vector<rocksdb::kv_entry>& entries,
                                           const cluster::cluster_keys& keys,
                                           const restored_node& node, const repeated_changes& later,
                                           std::int64_t now);

/// Removes the destination of backups from a coordinator's entries, and returns its URL if any.
result<std::string> remove_backup_destination(std::vector<rocksdb::kv_entry>& entries);

} // namespace custos::cli

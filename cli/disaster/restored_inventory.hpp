#pragma once
// Adapts the store of a coordinator from a backup to the one server that is being restored.

#include "cli/disaster/forgotten_accounts.hpp"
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

/// Makes the entries from adapt_inventory() trust this CA for the node of their cluster.
result<void> trust_restored_node(std::vector<rocksdb::kv_entry>& entries,
                                 const std::string& cluster, const std::string& ca_pem);

/// Adapts a coordinator's entries to a copy beside which the site goes on: it has no destination
/// for backups, and no lost server. Returns the URL of the destination, if there was one.
result<std::string> leave_backups_to_site(std::vector<rocksdb::kv_entry>& entries);

/// Returns the accounts in the entries of a coordinator's file of that time. Fails if they are
/// damaged.
result<backed_up_accounts> accounts_in(const std::vector<rocksdb::kv_entry>& entries,
                                       const std::string& created);

/// Returns the URLs of all nodes in a coordinator's entries.
result<std::vector<std::string>> node_urls_in(const std::vector<rocksdb::kv_entry>& entries);

} // namespace custos::cli

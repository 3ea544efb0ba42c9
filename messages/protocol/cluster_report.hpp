#pragma once
// A node's view of its cluster. messages/cluster.hpp explains the members.

#include "messages/protocol/backup_night.hpp"
#include "messages/protocol/document.hpp"

namespace custos::protocol {

inline constexpr const char* cluster_report_path = "/cluster/v1/status";

struct reported_node {
  std::string node;
  std::uint64_t id = 0;
  std::string role, address, link;
  std::uint64_t applied_index = 0, lag = 0, revision = 0;
  std::string version, problem;
  std::string url; ///< This is empty if the node has never run.
  std::uint32_t common_version_newest = 0;
  std::optional<std::int64_t> clock_ahead_ms;
  std::optional<std::uint64_t> heard_ms_ago;
  std::int64_t certificate_expires = 0;

  /// Returns whether this is the reporting node, or one that it is connected to.
  [[nodiscard]] bool is_up() const { return link == "self" || link == "up"; }
};
BOOST_DESCRIBE_STRUCT(reported_node, (),
                      (node, id, role, address, link, applied_index, lag, revision, version,
                       problem, url, common_version_newest, clock_ahead_ms, heard_ms_ago,
                       certificate_expires))
inline bool keeps_empty(const reported_node& node, const void* member) {
  return member != &node.url && member != &node.certificate_expires;
}

struct key_file_report {
  bool is_chosen = false; ///< An administrator has asked for it with `--node-key file`.
  bool has_tpm = false;   ///< The machine has a TPM that could protect the key.
};
BOOST_DESCRIBE_STRUCT(key_file_report, (), (is_chosen, has_tpm))

struct cluster_report {
  std::string cluster_id, cluster_name, node;
  std::uint64_t id = 0;
  std::string role, leader;
  std::uint64_t term = 0, committed_index = 0, applied_index = 0, revision = 0;
  std::string fingerprint, state_hash, version;
  std::uint32_t common_version = 0;
  std::string problem;
  std::string log; ///< "embedded" or "etcd". A release without support for etcd sends none.
  std::uint64_t log_moves = 0;
  std::string log_problem;
  std::vector<reported_node> members;
  std::string serving_problem; ///< The reason why the node serves no hosts, if there is one.
  std::optional<std::int64_t> disk_free_percent;
  std::int64_t last_backup = 0; ///< unix seconds
  std::vector<std::string>
      data_keys; ///< The ids of the node's data keys. Earlier releases send none.
  std::int64_t last_stored_backup = 0; ///< The Unix time of the newest backup with a receipt.
  std::int64_t time = 0;               ///< The node's clock. Earlier releases send none.
  std::optional<backup_night> unreported_night; ///< The last daily backup on the node's server.
  /// The native providers with a primary key in use that the node's newest backup lacks, if any.
  std::optional<std::vector<std::string>> not_in_backup;
  std::optional<std::int64_t> era;   ///< The number of the node's era, unless it is the first.
  std::optional<bool> has_ended_era; ///< A restore or a recovery has gone on without this node.
  /// The ids of the site's other eras that have not been ended, if there are any.
  std::optional<std::vector<std::string>> rival_eras;
  std::optional<std::vector<std::string>> ended_eras; ///< Those that the node's era has ended.
  std::optional<key_file_report> node_key_file;       ///< This is set if the node key is in a file.
};
BOOST_DESCRIBE_STRUCT(cluster_report, (),
                      (cluster_id, cluster_name, node, id, role, leader, term, committed_index,
                       applied_index, revision, fingerprint, state_hash, version, common_version,
                       problem, log, log_moves, log_problem, members, serving_problem,
                       disk_free_percent, last_backup, data_keys, last_stored_backup, time,
                       unreported_night, not_in_backup, era, has_ended_era, rival_eras, ended_eras,
                       node_key_file))
inline bool keeps_empty(const cluster_report& report, const void* member) {
  return member != &report.serving_problem && member != &report.last_backup &&
         member != &report.data_keys && member != &report.last_stored_backup &&
         member != &report.time;
}

} // namespace custos::protocol

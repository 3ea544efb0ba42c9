#pragma once
// Runs a coordinator's replica on a thread of its own, with the link to the other coordinators and
// the connection to etcd. It is thread-safe.

#include "cluster/group/group_replica.hpp"
#include "cluster/link/link.hpp"
#include "cluster/log/store_runner.hpp"
#include "runtime/coordinator/coordinator_process.hpp"
#include "runtime/coordinator/group/data_folder.hpp"

#include <thread>

namespace custos::runtime {

struct group_view {
  std::shared_ptr<cluster::group::tenure> tenure; ///< This is null unless this member is active.
  std::string active_url;                         ///< This is empty unless another member is.
  std::optional<error> failure;                   ///< The replica has stopped for this reason.
  coordinator::group_status status;
  std::vector<cluster::group::roster_entry> roster = {};
};

/// Returns the entry that describes this coordinator. Errors name the option.
result<cluster::group::roster_entry> own_roster_entry(const coordinator_options& options);

class group_runner {
public:
  /// Calls `changed` on its own thread when the view's tenure, URL or failure has changed.
  static result<std::unique_ptr<group_runner>> start(const coordinator_options& options,
                                                     const cluster::key_vault& vault,
                                                     cluster::group::roster_entry own,
                                                     std::function<void()> changed);
  /// Releases the claim, if there is one and the group answers within a second.
  ~group_runner();

  [[nodiscard]] group_view view() const;
  [[nodiscard]] const group_keys& keys() const { return keys_; }
  /// Reads a key of the store "tasks" from this member's copy, which may be behind.
  [[nodiscard]] result<std::optional<bytes>> read_from_tasks(const std::string& key) const {
    return store_->get(shared_prefix_of("tasks") + key);
  }
  /// Writes the entries of the store "db" or "tasks" whose keys begin with `prefix` to `to`, from
  /// the same copy.
  result<void> copy_entries(const char* store, const std::string& prefix,
                            rocksdb::kv_store& to) const;
  /// Begins to move the log out of etcd, even if etcd fails. It does not wait for the move.
  result<void> leave_etcd();
  /// Has the group record a new entry for this member.
  void advertise(const cluster::group::roster_entry& own) {
    post([own](replica& to) { to.advertise(own); });
  }

  // The following functions block until the change is committed, for a few seconds at most.

  /// Adds a member, in place of one of the same name that does not answer. Returns its id and the
  /// new membership.
  result<std::pair<raft::replica_id, raft::membership>>
  admit(const cluster::group::roster_entry& entry);
  result<void> remove(const std::string& name);
  result<void> move_log(bool to_etcd);

private:
  using replica = cluster::group::group_replica;
  using event = std::function<void(replica&)>;

  explicit group_runner(std::function<void()> changed) : changed_(std::move(changed)) {}
  result<void> listen(const coordinator_options& options);
  void post(event e);
  void run();
  void perform(cluster::group::group_effects effects);
  void update_link();
  void publish(std::optional<error> failure);
  result<void> await(std::unique_lock<std::mutex>& held, const std::function<bool()>& is_done,
                     std::chrono::seconds patience = std::chrono::seconds(5));
  result<void> remove_locked(std::unique_lock<std::mutex>& held, raft::replica_id id);

  const std::function<void()> changed_;
  std::shared_ptr<rocksdb::kv_store> store_;
  group_keys keys_;
  std::string etcd_prefix_;
  http::io_pool pool_{1};

  std::mutex events_mutex_; ///< This guards the next three members, and is never held for long.
  std::condition_variable has_events_;
  std::vector<event> events_;
  bool is_stopping_ = false;

  std::mutex replica_mutex_; ///< This guards the next four members.
  std::condition_variable stepped_;
  std::unique_ptr<replica> replica_;
  raft::membership linked_;
  std::string last_problem_;

  mutable std::mutex view_mutex_;
  group_view view_;

  std::shared_ptr<cluster::link::node_link> link_;
  std::unique_ptr<cluster::store_runner> etcd_; ///< This is null if etcd is not configured.
  std::thread thread_;
};

} // namespace custos::runtime

#pragma once
// Runs this node's copy of the register of keys on a thread of its own: it takes in what key
// requests have noted, stores it, sends it to the other nodes, and answers queries. It is
// thread-safe.

#include "actors/gateway/node_ports.hpp"
#include "actors/keyprovider/register/register_inbox.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "runtime/node/register_sender.hpp"

namespace custos::runtime {

/// The parts of this node that the register uses when the node leaves the cluster.
struct register_member {
  std::string name;
  std::shared_ptr<keyprovider::use_table> uses;
  /// See node_cluster::confirm_membership().
  std::function<void(std::function<void(bool)>)> confirm_membership;
};

class register_keeper {
public:
  /// Loads the stored entries in the background, so that a large register delays no key.
  register_keeper(std::shared_ptr<rocksdb::kv_store> store,
                  std::shared_ptr<const config_cell> config, register_member self,
                  register_peers peers);
  ~register_keeper() { stop(); }
  register_keeper(const register_keeper&) = delete;
  register_keeper& operator=(const register_keeper&) = delete;

  [[nodiscard]] const std::shared_ptr<keyprovider::register_inbox>& inbox() const { return inbox_; }
  [[nodiscard]] gateway::key_register_ports ports();
  /// Announces that the removal of a node begins, or has been refused. That node stops or resumes
  /// making keys, and all nodes exchange their newest entries. It calls back even if a node is
  /// away.
  void set_leaving(std::string node, bool is_leaving, std::function<void()> done);
  /// Sends and stores the remaining changes. Call it after the last key request has ended.
  void stop();

private:
  /// Each waiting call may hold a request's body in memory.
  static constexpr std::size_t calls_waiting_max = 64;

  /// Runs `work` on the register's thread, once the table has what every node has noted so far.
  void when_current(std::function<void()> work);
  /// Like when_current(), but fails `done` at once if too many calls are waiting.
  template <class T, class Work>
  void serve(gateway::callback<T> done, Work work);
  result<void> load();
  result<void> load_refusals();
  void work_periodically();
  void take_notes();
  void note_own_removal(bool is_leaving);
  void resume_if_member_after(std::chrono::seconds delay);
  result<void> save();
  void save_or_complain();
  result<std::string> list(const keyprovider::register_query& query);
  /// Stores and sends the changed entries, and then answers with their number.
  void publish(const char* verb, std::size_t entries, const gateway::callback<std::string>& done);
  void receive(std::string_view body, const gateway::callback<std::string>& done);

  const std::shared_ptr<rocksdb::kv_store> store_;
  const std::shared_ptr<const config_cell> config_;
  const std::shared_ptr<keyprovider::register_inbox> inbox_;
  const register_member self_;
  const std::string instance_; ///< A random name for this run of the process.
  admission waiting_{calls_waiting_max};
  /// Other nodes have their own limit, because the calls above wait for them.
  admission receiving_{calls_waiting_max};

  // Only the worker's thread uses these, until it has stopped.
  keyprovider::register_table table_;
  keyprovider::entry_documents documents_;
  std::uint64_t saved_ = 0; ///< The store has the changes up to this one.
  std::uint64_t saved_refusals_ = 0;
  bool has_complained_ = false;
  std::uint64_t removals_begun_ = 0; ///< The attempts to remove this node.
  std::uint64_t removals_open_ = 0;  ///< Those of them that may still take effect.
  worker thread_{1, 0, "the register of keys"};
  std::shared_ptr<void> timer_;
  std::shared_ptr<void> leaving_timer_;
  std::unique_ptr<register_sender> sender_; ///< It is null after stop().
};

} // namespace custos::runtime

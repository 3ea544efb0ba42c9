#pragma once
// Sends the audit log of this process to nodes and to a collector (docs/decisions/0048). Each
// destination has a thread, so that a silent one delays no other. All functions are thread-safe.

#include "actors/audit/gauges.hpp"
#include "actors/audit/senders.hpp"
#include "adapters/http/http.hpp"
#include "runtime/replication/options.hpp"
#include "runtime/server/metrics.hpp"

#include <condition_variable>
#include <list>
#include <mutex>
#include <thread>

namespace custos::runtime {

/// A node that can keep a copy.
struct audit_keeper_address {
  std::string url;
  std::string certificate_pem; ///< The CA of its cluster, or its own certificate.
};

class audit_shipper {
public:
  struct dependencies {
    std::filesystem::path data_dir; ///< The log is in its subdirectory "audit".
    std::string name;               ///< The collector sees this name.
    std::string machine;            ///< It distinguishes coordinators, which share a name.
    std::shared_ptr<const audit::audit_gauges> gauges;
    /// Returns the current client certificate and its key.
    std::function<http::tls_identity()> identity;
    /// Returns the nodes in order of preference.
    std::function<std::vector<audit_keeper_address>()> keepers;
    /// Runs on a sender's thread when a node has records that the log lacks. It may be empty.
    std::function<void()> on_lost_records;
  };

  /// Checks the options and reads their files; errors name the option. It sends nothing yet.
  static result<std::shared_ptr<audit_shipper>> create(const audit_copy_options& options,
                                                       dependencies given);
  ~audit_shipper();
  audit_shipper(const audit_shipper&) = delete;
  audit_shipper& operator=(const audit_shipper&) = delete;

  void start();
  /// Sends the remaining records for at most a second. Call it after the log has been closed.
  void stop();

  /// Sends at once, and blocks until a node or the collector has acknowledged this record. Returns
  /// false after two seconds, or immediately while every destination is failing.
  bool await_copy(std::uint64_t sequence);

  void add_metrics(std::vector<metric_sample>& out) const;

private:
  using clock = std::chrono::steady_clock;
  /// The state of one thread. Only that thread changes it, and it holds `mutex_` to do so.
  struct lane {
    std::optional<std::size_t> keeper; ///< An index into keepers(); the collector's lane has none.
    std::string url;                   ///< It is empty while the lane has no destination.
    std::unique_ptr<audit::record_sender> sender;
    std::uint64_t acknowledged = 0;
    std::uint32_t failures = 0;
    bool has_warned = false;
    bool has_finished = false;
    clock::time_point contacted_at;
    clock::time_point complete_at = clock::now(); ///< It had all records that existed at this time.
    std::thread thread;
  };
  template <class T>
  using completion = std::function<void(result<T>)>;

  audit_shipper(std::uint32_t copies, dependencies given);
  result<void> add_collector(const audit_copy_options& options);
  void run(lane& self);
  void choose_keeper(lane& self);
  result<void> catch_up(lane& self);
  clock::duration note_outcome(lane& self, const result<void>& outcome);
  /// Starts an operation and blocks until it completes or the shipper gives up at a stop.
  template <class T>
  result<T> wait_for(const std::function<void(completion<T>)>& operation);
  /// Returns a function that makes calls and turns every status but 2xx into an error.
  std::function<result<std::string>(http::call)> caller(http::client_options options);

  const std::uint32_t copies_;
  const dependencies deps_;
  mutable std::mutex mutex_;
  std::condition_variable wake_;    ///< Wakes lanes that pause.
  std::condition_variable changed_; ///< Signals completions and acknowledgements.
  std::uint64_t wanted_ = 0;        ///< The highest record that await_copy() has waited for.
  bool is_stopping_ = false;
  bool has_given_up_ = false;
  bool has_refused_ = false; ///< The last await_copy() failed.
  http::io_pool pool_{1};
  std::list<lane> lanes_;
};

} // namespace custos::runtime

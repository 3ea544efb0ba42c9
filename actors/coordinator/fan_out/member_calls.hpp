#pragma once
// Calls to nodes and hosts, as parts of the task that they are made for.
//
// Thread-safe. The caller continues where it belongs (actor_calls.hpp).

#include "actors/coordinator/ports.hpp"

#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

class member_calls {
public:
  /// `ports` live as long as this.
  explicit member_calls(const coordinator_ports& ports) : ports_(ports) {}

  [[nodiscard]] const coordinator_ports& ports() const { return ports_; }

  /// Calls all of them at once; one outcome each. `run` may be null. A change that may be repeated
  /// (PUT, DELETE, any with an operation id) is tried again at members that do not answer.
  /// `patience`: with each member; 0: as configured.
  later<target_outcomes> all(task_ptr run, std::vector<member> to, http::call call,
                             std::chrono::milliseconds patience = {}) const;
  /// Calls one after another until one answers; outcomes of those that were called.
  /// Once a member has answered in place of another, it is called first.
  /// Each member gets `extra_time` on top of the configured time.
  later<target_outcomes> in_turn(task_ptr run, std::vector<member> to, http::call call,
                                 std::chrono::milliseconds extra_time = {}) const;
  /// The body that the first member said that answers at all, or its refusal.
  async<std::string> any(task_ptr run, std::vector<member> to, http::call call,
                         std::chrono::milliseconds extra_time = {}) const;

  /// Nodes that are asked later have to be as far as this answer to a change.
  void saw_revision(const std::string& cluster, const target_outcomes& outcomes) const;
  /// Forgets that revision, which a cluster that was restored from a backup does not have.
  void forget_revision(const std::string& cluster) const;

private:
  enum class manner : std::uint8_t { once, insisting, in_turn };
  later<target_outcomes> ask(task_ptr run, std::vector<member> to, http::call call, manner how,
                             std::chrono::milliseconds patience,
                             std::chrono::milliseconds extra_time = {}) const;
  [[nodiscard]] std::uint64_t seen_revision(const std::string& cluster) const;
  /// Tells listeners how far a task is, once a second: not once for each of thousands of hosts.
  [[nodiscard]] std::function<void()> progress_of(const task_ptr& run) const;

  const coordinator_ports& ports_;
  mutable std::mutex mutex_;
  mutable std::map<std::string, std::uint64_t> revisions_; ///< the newest seen, by cluster
  mutable std::map<std::string, std::string>
      first_members_; ///< The member to call first, by cluster.
};

/// Marks a call as having passed the guard. No other call may change a node's configuration.
http::call as_guarded(http::call call);

/// Of members called in turn, the outcome that counts: the last that said anything.
const target_outcome& decisive(const target_outcomes& called);

/// Names an operation for good: whoever gets it again, of a task that is run again, answers as the
/// first time.
void name_operation(const task_ptr& run, http::call& call);

} // namespace custos::coordinator

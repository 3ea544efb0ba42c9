#pragma once
// Changes as the audit logs of a site record them. The nodes record what changed, and the
// coordinator records the call that caused it. Pure.

#include "actors/audit/chain.hpp"
#include "actors/audit/config_change.hpp"

#include <array>
#include <set>

namespace custos::audit {

/// These patterns match every action of a node that is_change() accepts.
inline constexpr std::array<const char*, 4> node_change_actions{"config.*", "cluster.*", "host.*",
                                                                "provider.*"};

/// Only this actor is believed when it names the person and the task for which it calls a node.
inline constexpr std::string_view coordinator_actor = "coordinator";

struct logged_change {
  std::string time; ///< "2026-01-31T12:00:00Z"
  std::string who;
  std::string node;   ///< This is empty for a record of a coordinator.
  std::string action; ///< "config.put", "user.add"
  std::string object; ///< "key-providers/disk"
  config_change details;
  std::string actor = {}; ///< Who has authenticated. It differs from `who` for the coordinator.
  std::string claimed_for = {}; ///< The person whom an actor other than the coordinator has named.
  bool is_unconfirmed = false;  ///< It was interrupted, so it may not have been made.

  [[nodiscard]] bool is_configuration() const { return action.starts_with("config."); }
  /// Returns the action without its service's namespace: "Hosts.approve".
  [[nodiscard]] std::string short_action() const { return action.substr(action.find(':') + 1); }
  /// Returns the object without the cluster or kind that precedes it: "web-1" for "prod/web-1".
  [[nodiscard]] std::string name() const;
  /// Returns the change of one member. Both of its values are null if it did not change.
  [[nodiscard]] const member_change& member(std::string_view wanted) const;
};

/// Returns the name of the node that wrote a log, or an empty text for a coordinator's log.
std::string node_of_log(const std::string& log);

/// Returns whether the record is a change that was or may have been made. `node` is as in
/// logged_change.
bool is_change(const std::string& node, const audit_record& record);
/// Reads any record, including one that is not a change.
logged_change change_of(const std::string& node, const logged_record& logged);
/// Returns whether a change is one that hosts and the coordinator make in their normal work.
bool is_routine(const logged_change& change);
/// Returns the host that a record is about, or an empty text.
std::string host_of(const logged_change& change);

/// Chooses between the records that a coordinator and the nodes wrote for one task.
class task_records {
public:
  void add(const logged_change& change);
  /// Returns whether another record that was added describes the same change better.
  [[nodiscard]] bool is_repetition(const logged_change& change) const;

private:
  std::set<std::string> described_by_coordinator_;
  std::set<std::string> described_by_node_;
};

/// Returns the changes oldest first, without repetitions.
std::vector<logged_change> distinct_changes(std::vector<logged_change> all);

} // namespace custos::audit

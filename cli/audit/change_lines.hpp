#pragma once
// What was changed, out of the records of several audit logs: nodes know what, the coordinator
// knows who. Pure.

#include "actors/audit/changes/logged_change.hpp"

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <string>
#include <vector>

namespace custos::cli {

using audit::logged_change;

class change_list {
public:
  /// Takes what a record says, if it is a change that was made.
  void take(const std::string& node, const audit::logged_record& logged);
  /// Returns the changes that scripts get, oldest first. One that both a node and the coordinator
  /// have recorded appears once.
  [[nodiscard]] std::vector<logged_change> changes() const;
  /// Returns the changes for people, for whom one task is one change where that is possible.
  [[nodiscard]] std::vector<logged_change> distinct() const {
    return audit::distinct_changes(changes_);
  }

private:
  std::vector<logged_change> changes_;
};

/// "21 Dec 14:02  admin  provider disk   images: any -> web"; times local.
std::string lines_of(const std::vector<logged_change>& changes, std::int64_t now);
/// Returns a line with the sentence of each change, and one with its reverse command if it has one.
std::string sentences_of(const std::vector<logged_change>& changes, std::int64_t now);
boost::json::array json_of(const std::vector<logged_change>& changes);

} // namespace custos::cli

#pragma once
// What was changed, out of the records of several audit logs: nodes know what, the coordinator
// knows who. Pure.

#include "actors/audit/chain.hpp"
#include "actors/audit/config_change.hpp"

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <string>
#include <vector>

namespace custos::cli {

struct logged_change {
  std::string time; ///< "2026-01-31T12:00:00Z"
  std::string who;
  std::string node;          ///< whose log has it; empty: the coordinator's
  std::string action;        ///< "config.put", "user.add"
  std::string object;        ///< "key-providers/disk"
  audit::config_change told; ///< of the configuration
};

class change_list {
public:
  /// Takes what a record says, if it is a change that was made.
  void take(const std::string& node, const audit::logged_record& logged);
  /// Returns the changes, oldest first. One that both a node and the coordinator have recorded
  /// appears once.
  [[nodiscard]] std::vector<logged_change> changes() const;

private:
  std::vector<logged_change> changes_;
};

/// "21 Dec 14:02  admin  provider disk   images: any -> web"; times local.
std::string lines_of(const std::vector<logged_change>& changes, std::int64_t now);
boost::json::array json_of(const std::vector<logged_change>& changes);

} // namespace custos::cli

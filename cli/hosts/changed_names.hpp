#pragma once
// Keeps an old export or backup from giving a host's rights to the machine that has its name now.

#include "messages/config_commands.hpp"

#include <boost/json/object.hpp>
#include <map>
#include <set>
#include <string>

namespace custos::cli {

struct changed_names {
  std::map<std::string, std::string> renamed;
  std::set<std::string> taken; ///< Names that may belong to another machine now.
};

/// Rewrites the hosts of an old host group or provider. A taken name stays only if the `current`
/// document has it too. An object of another kind stays as it is.
void follow_changed_names(object_kind kind, boost::json::object& document,
                          const boost::json::object& current, const changed_names& names);

/// Returns the names of the hosts that a host group or a provider lists.
std::set<std::string> listed_host_names(object_kind kind, const boost::json::object& document);

} // namespace custos::cli

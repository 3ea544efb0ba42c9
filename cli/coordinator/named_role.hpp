#pragma once
// The option --role of the commands that give a person a login.

#include "cli/session.hpp"

#include <string>

namespace custos::cli {

CLI::Option* add_role_option(CLI::App* command, std::string& role);

/// Returns `typed`, or the role that the name has if that is empty. Fails for a new name without a
/// role.
result<std::string> role_for_name(session& s, const std::string& name, const std::string& typed);

/// Returns the entry for this name in the list of administrators, which is empty if there is none.
result<boost::json::object> listed_person(session& s, const std::string& name);

} // namespace custos::cli

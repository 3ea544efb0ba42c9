#pragma once
// Names that a command can be given, for shells that complete them and for whom has mistyped one.

#include "cli/session.hpp"

#include <optional>
#include <string>
#include <vector>

namespace custos::cli {

/// What the coordinator knows that `argument` ("host", "--cluster") of `command` ("provider show")
/// may be called. None where a new name is given, and where the coordinator does not say.
std::vector<std::string> known_names(session& s, const std::string& command,
                                     const std::string& argument);

struct unknown_name {
  std::string kind; ///< The group of commands that lists such names, such as "provider".
  std::string typed;
  std::optional<std::string> meant;
};

/// Returns the first name that `command` was given and the coordinator does not know.
std::optional<unknown_name> find_unknown_name(session& s, const CLI::App& command);

} // namespace custos::cli

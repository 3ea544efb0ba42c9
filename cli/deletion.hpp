#pragma once
// Deletes an object in such a way that the command can be repeated.

#include "cli/session.hpp"

#include <string>

namespace custos::cli {

/// Deletes the object at `path`. If the coordinator has no such object, this succeeds and says that
/// there is no `what`, such as "denial old-chips".
result<boost::json::value> delete_if_there(session& s, const result<std::string>& path,
                                           const std::string& what);

} // namespace custos::cli

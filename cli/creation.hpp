#pragma once
// Creates an object in such a way that the command can be repeated.

#include "cli/session.hpp"

#include <functional>
#include <string>

namespace custos::cli {

/// Posts `body` to the collection. If an object of that name exists and `is_same` holds for it,
/// this succeeds and says that nothing has changed.
result<boost::json::value>
create_unless_same(session& s, const result<std::string>& collection, const std::string& name,
                   const boost::json::object& body,
                   const std::function<bool(const boost::json::object&)>& is_same);

} // namespace custos::cli

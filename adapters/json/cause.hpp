#pragma once
// An error's cause as a member of a JSON object: {"name", "host", "image"}.

#include "messages/stated_cause.hpp"

#include <boost/json/object.hpp>
#include <optional>
#include <string_view>

namespace custos::json {

/// Sets the member `name` of `to`, or removes it if there is no cause.
void set_cause(boost::json::object& to, std::string_view name,
               const std::optional<stated_cause>& stated);

/// Returns the cause in the member `name`, or nullopt if that is missing or not an object.
std::optional<stated_cause> cause_in(const boost::json::object& from, std::string_view name);

} // namespace custos::json

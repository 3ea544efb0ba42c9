#pragma once
// What an administrator does for a host that gets no keys of a provider. Pure.

#include "messages/error.hpp"

#include <boost/json/fwd.hpp>
#include <string>

namespace custos::cli {

/// The command that lets the host get them. `refusal`: the coordinator's answer about host and
/// provider; `access`: the provider's access rule.
std::string remedy_of(const boost::json::object& refusal, const boost::json::object& access);

/// Returns the refusal in the coordinator's explanation of why a host gets no keys.
error refusal_in(const boost::json::object& explanation);

} // namespace custos::cli

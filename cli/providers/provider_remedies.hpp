#pragma once
// What an administrator does for a host that gets no keys of a provider. Pure.

#include <boost/json/fwd.hpp>
#include <string>

namespace custos::cli {

/// The command that lets the host get them. `refusal`: the coordinator's answer about host and
/// provider; `access`: the provider's access rule.
std::string remedy_of(const boost::json::object& refusal, const boost::json::object& access);

} // namespace custos::cli

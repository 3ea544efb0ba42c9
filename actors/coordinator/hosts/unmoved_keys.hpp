#pragma once
// The register has one entry for a host's key, so it cannot show a copy that was not rewrapped.

#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

/// Returns a host for each primary key of the provider under which hosts report files that they
/// have yet to rewrap. Keys that the nodes refuse do not count. For a large fleet it uses the
/// hosts' last answers.
later<boost::json::object> unmoved_keys(const rooms& in, std::string provider);

} // namespace custos::coordinator

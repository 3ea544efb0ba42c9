#pragma once
// Reads the host list of a node that does not know the bulk form. Pure.

#include "actors/gateway/serving/host_standings.hpp"

namespace custos::gateway {

/// Returns the rows of a protocol::host_page, which has a successor if it has `limit` hosts.
standings_page read_usual_page(const boost::json::object& answer, std::size_t limit);

} // namespace custos::gateway

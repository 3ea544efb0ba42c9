#pragma once
// Puts the effects of a change into sentences. Pure.

#include "actors/protocol/impact/impact.hpp"

#include <string>
#include <vector>

namespace custos::cli {

/// Returns "1 host (web-1)", or "12 hosts (a, b, c, d, e and 7 more)".
std::string counted_hosts(const protocol::host_sample& hosts);

/// Returns the sentences for one change. `changes` is the request that `impact` answers. `modal` is
/// "will" for a change that is being made, and "would" for one that is only proposed.
std::vector<std::string> impact_sentences(const protocol::change_impact& impact,
                                          const boost::json::object& changes,
                                          const std::string& modal);

/// Returns whether the change takes keys or tokens from a host.
bool harms_hosts(const protocol::change_impact& impact, const boost::json::object& changes);

} // namespace custos::cli

#pragma once
// Describes the effect of a change in sentences, which are safe to print.

#include "messages/protocol/impact/consent.hpp"
#include "messages/protocol/impact/impact.hpp"

namespace custos::protocol {

/// Returns "7 hosts (a, b, c, d, e and 2 more)".
std::string counted_hosts(const host_sample& hosts);

/// `changes` is the request of the preview, and `modal` is "would" or "will".
change_remarks describe_impact(const change_impact& impact, const boost::json::object& changes,
                               const std::string& modal);

} // namespace custos::protocol

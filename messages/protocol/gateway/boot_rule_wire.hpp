#pragma once
// The JSON form of a boot rule, as images, accepted boots and announcements contain it. Pure.

#include "adapters/json/json.hpp"
#include "messages/boot_rule.hpp"

#include <boost/json/fwd.hpp>

namespace custos::gateway {

/// Returns the rule as JSON. Empty members are left out.
boost::json::object json_of(const boot_rule& rule);

/// Reads a rule whose digests have `digest_bytes` bytes, or any usual size if that is 0. Fails with
/// the path of a member that is unknown, invalid or beyond its limit.
result<boot_rule> read_boot_rule(json::object o, std::size_t digest_bytes);

} // namespace custos::gateway

#pragma once
// Conditional requests (RFC 9110, 13). The entity tag of every object is the revision of the whole
// configuration.

#include "adapters/http/http.hpp"
#include "messages/config.hpp"
#include "messages/config_commands.hpp"
#include "messages/error.hpp"

#include <cstdint>
#include <optional>
#include <string_view>

namespace custos::gateway {

/// The revision that a change of this object is to replace, by If-Match; none: any. The store
/// compares it once more when it makes the change, and may be newer than `present`.
/// errc::invalid_argument with the field "If-Match"; errc::revision_conflict: no revision can
/// match.
result<std::optional<std::uint64_t>> if_match_of(const http::request& request,
                                                 const config_snapshot& present, object_kind kind,
                                                 std::string_view name);

} // namespace custos::gateway

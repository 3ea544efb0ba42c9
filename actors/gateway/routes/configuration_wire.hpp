#pragma once
// What several routes say of the configuration: bodies, revisions.

#include "adapters/http/http.hpp"
#include "messages/config_commands.hpp"

#include <boost/json.hpp>
#include <cstdint>
#include <string_view>

namespace custos::gateway {

/// Octets of a body that an administrator sends.
inline constexpr std::size_t admin_body_bytes_max = 4U << 20U;
/// The revision that an answer is of, and that a caller has seen.
inline constexpr std::string_view revision_header = "Custos-Revision";

boost::json::object object_of(object_kind kind, const config_document& d);

} // namespace custos::gateway

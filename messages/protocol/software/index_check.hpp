#pragma once
// Decides whether packages are accepted from an index whose signatures have been verified. Pure.

#include "messages/config.hpp"
#include "messages/error.hpp"

namespace custos::protocol {

/// An index counts for so long after the site has seen its successor's date pass.
inline constexpr std::int64_t replaced_index_s_max = std::int64_t{30} * 86400;

/// Returns the lasting refusal of an upload.
error package_refusal(std::string message);

/// Fails if no source covers the index, or if it has expired or was replaced long ago. `origin` has
/// the members that a package from this index would get.
result<void> check_index(const software_package& origin, std::optional<std::int64_t> valid_until,
                         const config_snapshot& config, std::int64_t now);

} // namespace custos::protocol

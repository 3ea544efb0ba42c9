#pragma once
// Moments as people say them. Pure, but for the time zone.

#include "messages/error.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace custos::cli {

/// "today", "yesterday" (from midnight on, local time), "3 days", "2h", "45 minutes" (before
/// `now`), as the times of audit records: "2026-01-31T12:00:00Z". Any other text is given back as
/// it is.
std::string moment_of(const std::string& text, std::int64_t now);

/// "21 Dec 14:02" in local time, with the year if it is another one than that of `now`; the text
/// itself if it is no time of an audit record.
std::string local_time_of(const std::string& time, std::int64_t now);

/// Reads a time such as 2026-01-02T03:04:05Z, and returns nullopt for any other text.
std::optional<std::int64_t> unix_time_of(const std::string& text);

} // namespace custos::cli

#pragma once
// Deletes the oldest files of audit logs. Every full file ends with a signed checkpoint, and the
// next one names its hash, so what remains can be verified. The logs may be written meanwhile.

#include "messages/error.hpp"

#include <filesystem>
#include <functional>

namespace custos::audit {

/// No setting deletes records that are younger than this.
inline constexpr std::uint32_t keep_days_min = 365;

/// Returns the time of a record in Unix seconds. Fails if the line is not a record.
result<std::int64_t> time_of_line(std::string_view line);

/// Deletes the full files in DIR/audit and DIR/audit-copies whose records are older than
/// `keep_days`, but never the newest full file of a log. A wrong date must not empty the logs, so
/// the age is counted back from when the newest of all full files was written, if that is before
/// `now`. Calls `deleted` for each file. If a log cannot be read, the others are still pruned.
result<void> prune_logs(const std::filesystem::path& data_dir, std::uint32_t keep_days,
                        std::int64_t now,
                        const std::function<void(const std::filesystem::path&)>& deleted);

} // namespace custos::audit

#pragma once
// Times as people read them: in the local time zone, with their distance from now. Pure but for the
// time zone of the process.

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <string>

namespace custos::cli {

inline constexpr std::int64_t day_s = 24 * 3600L;

/// "4 min"; "-" for 0. Both in unix seconds.
std::string age_of(std::int64_t since, std::int64_t now);
/// Returns a text such as "2026-12-23 14:02".
std::string local_time(std::int64_t at);
/// "2026-12-23 14:02 (4 min ago)", "2027-01-02 14:02 (in 10 days)".
std::string readable_time(std::int64_t at, std::int64_t now);
/// The answer of a server with its times as readable_time() writes them: whole numbers whose names
/// say that they are times, in unix seconds. All else stays.
void make_times_readable(boost::json::value& answer, std::int64_t now);

} // namespace custos::cli

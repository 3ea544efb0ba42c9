#pragma once
// The JSON form of the report for auditors. Pure.

#include "actors/coordinator/hosts/host_listing.hpp"
#include "actors/coordinator/report/log_review.hpp"
#include "messages/protocol/finding.hpp"

namespace custos::coordinator {

/// The coordinator stops reading logs after this time, so that the caller still gets an answer.
inline constexpr std::int64_t report_reading_s_max = 40;

struct report_sources {
  std::int64_t made = 0;
  std::string made_by;
  report_period period;
  std::shared_ptr<const host_listing> hosts;
  boost::json::array keys;               ///< These are the entries of the register of keys.
  std::vector<std::string> key_warnings; ///< Each explains why entries may be missing.
  log_findings findings;
  boost::json::array logs; ///< These are the results of chain_review::row().
  std::vector<audit::trail_gap> gaps;
  std::vector<std::string> log_notes; ///< The reasons why lost logs may have been missed.
  std::vector<protocol::finding> health;
};

boost::json::object report_document(report_sources sources);

} // namespace custos::coordinator

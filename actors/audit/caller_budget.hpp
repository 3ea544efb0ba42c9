#pragma once
// Keeps a caller with a proven name, such as a quarantined host, from filling the log.

#include "messages/local.hpp"

#include <map>

namespace custos::audit {

inline constexpr std::uint64_t records_per_caller_max = 200;

class caller_budget {
public:
  /// Returns whether the record is to be written. Otherwise it has been counted.
  bool admits(const audit_record& record);
  /// Ends the interval, and returns one record for each caller that went over its budget. Those
  /// callers have no budget until they have paused for an interval.
  std::vector<audit_record> end_interval();
  [[nodiscard]] bool empty() const { return callers_.empty(); }

private:
  struct spending {
    std::uint64_t records = 0;
    audit_record last; ///< The last record that was only counted.
  };
  /// The key is the caller and the kind of record.
  std::map<std::pair<std::string, std::string_view>, spending> callers_;
};

} // namespace custos::audit

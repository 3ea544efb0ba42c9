#pragma once
// Counts released and refused keys over time, from the audit logs. The counts are kept in memory,
// so that each call reads only the records that are new. Thread-safe.

#include "actors/coordinator/history/site_logs.hpp"

namespace custos::coordinator {

class key_releases {
public:
  /// Counts the new records of all chains. Returns false if some are left for a later call, or
  /// cannot be read.
  later<bool> catch_up(site_logs& logs, std::int64_t now);
  /// Returns {"at", "released", "refused"} for each step, which is a multiple of history_step_s.
  [[nodiscard]] boost::json::array points(std::int64_t from, std::int64_t to,
                                          std::int64_t step_s) const;

private:
  struct counts {
    std::uint64_t released = 0;
    std::uint64_t refused = 0;
  };
  struct chain_counts {
    std::uint64_t counted = 0; ///< This is the number of the last record that was counted.
    /// The key is the time at which a step begins, in the form of audit records.
    std::map<std::string, counts> steps;
  };

  async<bool> catch_up_with(site_logs& logs, const site_chain& chain, std::string since);
  std::uint64_t last_counted(const std::string& chain);
  result<void> count(const std::string& chain, const audit::record_page& page);
  void drop_old(const site_logs& logs, const std::string& since);

  mutable std::mutex mutex_;
  std::map<std::string, chain_counts> chains_; ///< The key is the id of a chain.
};

} // namespace custos::coordinator

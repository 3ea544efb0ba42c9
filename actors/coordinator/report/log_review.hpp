#pragma once
// Verifies the audit logs for a report, and collects its changes and key openings from the same
// records. Pure.

#include "actors/audit/changes/logged_change.hpp"
#include "actors/audit/trail.hpp"
#include "actors/audit/verification.hpp"

namespace custos::coordinator {

inline constexpr std::size_t reported_changes_max = 200'000;
inline constexpr std::size_t reported_openings_max = 500'000;

/// Times have the form of audit records, and an empty one sets no limit.
struct report_period {
  std::string since;
  std::string until; ///< This is not included.
};

/// All calls of one host for one key that had the same outcome.
struct key_opening {
  std::string key; ///< This is empty for a refusal whose record names no key.
  std::string provider, host, outcome;

  friend auto operator<=>(const key_opening&, const key_opening&) = default;
};
struct opening_count {
  std::uint64_t times = 0;
  std::string first, last;
};

struct log_findings {
  std::vector<audit::logged_change> changes;
  std::map<key_opening, opening_count> openings;

  [[nodiscard]] bool is_full() const {
    return changes.size() >= reported_changes_max || openings.size() >= reported_openings_max;
  }
};

/// Follows one chain. The records after a break are still collected.
class chain_review {
public:
  /// `chain` and `findings` must outlive this.
  chain_review(const audit::trail& chain, report_period period,
               std::vector<crypto::certificate> anchors, log_findings& findings);

  /// Takes the next line. Returns false once a checkpoint after the period has been verified.
  bool follow(const std::string& line);
  /// Returns the time of the last record that was read.
  [[nodiscard]] const std::string& reached() const { return reached_; }
  /// Returns the row for the table of logs. `stop_reason` is empty if the whole period was read.
  [[nodiscard]] boost::json::object row(const std::string& stop_reason) const;

private:
  void collect(const audit::logged_record& logged);
  [[nodiscard]] result<audit::chain_summary> verdict() const;

  const audit::trail& chain_;
  std::string node_;
  report_period period_;
  audit::verification check_;
  std::optional<error> break_;
  log_findings& findings_;
  std::string reached_;
};

} // namespace custos::coordinator

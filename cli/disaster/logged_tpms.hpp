#pragma once
// Finds the endorsement keys that a host's quarantine covers in the audit records of that host.

#include "actors/audit/changes/logged_change.hpp"
#include "messages/config.hpp"

namespace custos::cli {

class logged_tpms {
public:
  /// Takes the next record of the host's binding or quarantine.
  void follow(const audit::logged_change& change);
  /// Returns the digests of the keys that the host's last quarantine has covered.
  [[nodiscard]] std::vector<bytes> keys() const;
  /// Returns whether `keys` has all of them, including those that earlier releases logged in part.
  [[nodiscard]] bool are_all_in(const std::vector<bytes>& keys) const;
  /// Returns the host that has one of them in `config`, or null if the quarantine has ended.
  [[nodiscard]] const host_binding* host_in(const config_snapshot& config) const;

private:
  std::set<std::string> bound_; ///< The digests as they were logged, as are those in `covered_`.
  std::set<std::string> covered_;
  bool is_quarantined_ = false;
};

} // namespace custos::cli

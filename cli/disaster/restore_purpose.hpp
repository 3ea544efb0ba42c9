#pragma once
// A restore either replaces the site or is a trial, and the caller has to say which.

#include "cli/session.hpp"
#include "cluster/backup/content.hpp"

#include <string>

namespace custos::cli {

struct restore_purpose {
  bool takes_over = false;
  bool is_trial = false;

  void add_to(CLI::App* command);
  /// Passes if one of the options is given, or if a person at a terminal agrees to `effect`, which
  /// describes the takeover in whole sentences. --yes is not enough.
  [[nodiscard]] result<void> require(const session& s, const std::string& effect) const;
};

/// Gives the cluster a CA and a name of its own, so that nothing of the real site trusts it.
result<void> make_trial_cluster(backup::cluster_content& content);

/// Warns that the trial has the real primary keys.
void warn_of_trial();

} // namespace custos::cli

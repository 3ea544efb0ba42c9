#pragma once
// A backup of a restored site lacks the changes that the restore lost, although they are older than
// the backup. This finds those that took access away, by comparing records with the backup.

#include "actors/audit/changes/logged_change.hpp"
#include "messages/config.hpp"

namespace custos::cli {

/// Returns whether forgotten_restrictions has to follow this record.
bool bears_on_access(const audit::logged_change& change);

class forgotten_restrictions {
public:
  /// `backup` must outlive this, and `era` is the number of its era.
  forgotten_restrictions(const config_snapshot& backup, std::int64_t era)
      : backup_(backup), era_(era) {}

  /// Takes the next record that is older than the backup.
  void follow(const audit::logged_change& change);
  /// Returns whether this record, which was followed, is needed to repeat a restriction of an
  /// earlier era that the backup lacks and that no record has ended.
  [[nodiscard]] bool needs(const audit::logged_change& change) const;

private:
  [[nodiscard]] bool is_missing(const audit::logged_change& change) const;

  const config_snapshot& backup_;
  std::int64_t era_;
  std::set<std::string> open_; ///< The subjects whose last record is a missing restriction.
};

} // namespace custos::cli

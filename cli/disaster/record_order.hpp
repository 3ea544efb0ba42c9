#pragma once
// Orders the records of several audit logs. Changes to hosts do not raise the revision, and a clock
// neither orders those of one second nor always goes forward. Only the numbers within one log do.

#include "actors/audit/changes/logged_change.hpp"

#include <map>

namespace custos::cli {

struct found_change {
  audit::logged_change change;
  bool is_later = false; ///< Otherwise it is older than the backup, and about access.
  std::uint64_t log = 0; ///< This is equal for records that are known to be of one log.
  std::uint64_t sequence = 0;
};

/// Recognises the log of each line by its chain of hashes, even if several logs are interleaved.
class log_numbers {
public:
  /// Returns the number of the log that this line continues, or else a new number.
  std::uint64_t of(std::string_view line);

private:
  std::map<crypto::sha256_digest, std::uint64_t> by_last_hash_;
  std::uint64_t count_ = 0;
};

/// Takes changes in the order of their eras, revisions and times. Puts those about one name into
/// the order of their log, wherever one log has all of them for a revision or for a second.
void order_by_logs(std::vector<found_change>& changes);

} // namespace custos::cli

#pragma once
// The work that a coordinator does without being called.

#include "actors/coordinator/rooms.hpp"

#include <set>

namespace custos::coordinator {

/// Starts to ask the members for their state and the nodes for their verdicts. Differences become
/// events.
void poll_members(const rooms& in);
/// Starts to delete the versions of images that have been unused for long enough.
void retire_images(const rooms& in);

/// Those who want to hear of changes, apart from the readers of the event stream.
struct audience {
  bool has_webhook = false;
  /// Returns true once if the metrics were read since the last call.
  std::function<bool()> take_scrape = [] { return false; };
};

inline constexpr std::chrono::seconds round_interval{15};

/// The part of each round that changes nothing, and must go on while the disk is slow.
class member_watch {
public:
  /// `in` must outlive this object.
  member_watch(const rooms& in, audience watching) : in_(in), audience_(std::move(watching)) {}

  /// Sends the heartbeat of the event stream, and polls the members if there is an audience.
  /// While the metrics are read, it also judges the site once a minute.
  void run();

private:
  const rooms& in_;
  audience audience_;
  std::int64_t scraped_at_ = 0; ///< The last round that has served the metrics.
};

/// Decides which other work is due in each round. The coordinator actor owns it.
class rounds {
public:
  /// `in` must outlive this object.
  explicit rounds(const rooms& in) : in_(in), bindings_completed_at_(in.now()) {}

  /// Starts the work of one round, and does not wait for it.
  void run();

private:
  later<void> repeat_withdrawal(std::string name);
  later<void> repeat_listed_withdrawals();
  later<void> complete_bindings();
  later<void> follow_owners();

  const rooms& in_;
  unsigned count_ = 0;
  std::int64_t bindings_completed_at_;
  std::set<std::string> failed_withdrawals_; ///< The names whose last attempt has failed.
  bool is_completing_bindings_ = false;
  std::int64_t owners_followed_at_ = 0;
  bool is_following_owners_ = false;
  std::map<std::string, std::set<std::string>> hosts_with_all_keys_; ///< By cluster.
};

} // namespace custos::coordinator

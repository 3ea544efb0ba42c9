#pragma once
// Finds out what is worth an event: members that come, go, or stop answering, verdicts on hosts
// that are other than the ones before, certificates that end soon, tasks. Thread-safe.

#include "actors/coordinator/api/contract.hpp"
#include "actors/coordinator/events/event_hub.hpp"
#include "actors/coordinator/inventory/inventory.hpp"
#include "actors/gateway/serving/host_standings.hpp"

#include <boost/json/fwd.hpp>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <tuple>
#include <vector>

namespace custos::coordinator {

/// Hosts whose verdicts are remembered; beyond it the memory begins anew.
inline constexpr std::size_t verdicts_watched_max = 100'000;
/// Hosts that no node has listed for so long are gone.
inline constexpr std::int64_t listed_lately_s = 300;

class event_watch {
public:
  explicit event_watch(std::shared_ptr<event_hub> to) : to_(std::move(to)) {}

  [[nodiscard]] event_hub& hub() const { return *to_; }

  /// "task": begun, or ended, or further than before.
  void task_changed(const task& t) const;
  /// "member": added to a cluster or removed.
  void member_changed(const member& m, bool added);
  /// "health": whether a member answers, if that is news. `now`: unix seconds.
  void answered(const std::string& cluster, const target_outcome& o, std::int64_t now);
  /// When a member first gave no answer; 0: it answers, or nobody asked.
  [[nodiscard]] std::int64_t silent_since(const std::string& cluster,
                                          const std::string& member) const;
  /// Publishes "verdict" for each host whose newest verdict differs from the one before. The
  /// `source` of a row is its index in `nodes`.
  void hosts_listed(const std::vector<member>& nodes,
                    const std::vector<gateway::standing_row>& hosts, std::int64_t now);

  /// Whether certificates were not listed in the last hour; then they are to be listed now.
  bool wants_certificates(std::int64_t now);
  /// "certificate": each that ends within 30, 7 or 1 days, once for each of these. As
  /// GET /custos/v1/certificates tells them.
  void certificates_listed(const std::vector<boost::json::object>& all, std::int64_t now);

  /// Members of a cluster that gave no answer when they were asked last.
  [[nodiscard]] std::size_t silent_members(const std::string& cluster) const;
  /// Hosts whose newest verdict refuses them, of those that a node has listed lately.
  [[nodiscard]] std::size_t refused_hosts(const std::string& cluster, std::int64_t now) const;

private:
  struct seen_verdict {
    std::int64_t at = 0;
    std::string what; ///< accepted or not, and by which check
    std::int64_t listed = 0;
  };

  struct told_end {
    std::int64_t ends = 0;
    std::int64_t days = 0; ///< the event that was published last
    friend bool operator==(const told_end&, const told_end&) = default;
  };

  const std::shared_ptr<event_hub> to_;
  mutable std::mutex mutex_;
  /// By cluster and member: since when it gives no answer; 0: it answers.
  std::map<std::pair<std::string, std::string>, std::int64_t> silent_;
  std::map<std::pair<std::string, std::string>, seen_verdict> verdicts_; ///< by cluster and host
  std::int64_t certificates_listed_ = 0;
  /// By cluster, kind and name.
  std::map<std::tuple<std::string, std::string, std::string>, told_end> ends_;
};

} // namespace custos::coordinator

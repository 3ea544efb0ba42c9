#pragma once
// A node compares a refused boot with the last one that it has accepted itself. If another node has
// accepted the host since, this fetches both boots and compares them instead. It remembers the
// results, because a list would otherwise fetch them each time. Thread-safe.

#include "actors/coordinator/hosts/judged_hosts.hpp"

#include <mutex>
#include <tuple>

namespace custos::coordinator {

/// One list fetches the boots of at most this many hosts.
inline constexpr std::size_t comparisons_per_list_max = 2000;

class refusal_comparisons {
public:
  /// Corrects the changes of the refused hosts in `verdicts`. If some remain uncorrected, it adds
  /// the reason to `verdicts.missing`.
  later<void> complete(std::string cluster, all_verdicts& verdicts);

private:
  /// The node's own change, the count of boots, and the time of the last acceptance.
  using basis = std::tuple<std::string, std::int64_t, std::int64_t>;
  struct comparison {
    basis of;
    std::shared_ptr<const host_verdict> verdict;
  };
  using by_host = std::map<std::string, comparison>;

  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<const by_host>> clusters_;
};

} // namespace custos::coordinator

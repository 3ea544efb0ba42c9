#pragma once
// Keeps what the changes that were requested at this node have written, until their audit records
// are made. Reading the objects again would show other callers' changes. It is thread-safe.

#include "cluster/config/config_state.hpp"
#include "messages/written_object.hpp"

#include <map>
#include <mutex>

namespace custos::cluster {

/// Returns the objects that a change is about to write in the state on which it was judged.
std::vector<written_object> objects_written(const config_state& state,
                                            const planned_change& change);

class recent_writes {
public:
  /// Forgets the oldest changes beyond a limit, because not every caller takes its own.
  void add(std::uint64_t revision, std::vector<written_object> objects);
  /// Returns the objects of a revision once, or none if they are not known.
  std::vector<written_object> take(std::uint64_t revision);

private:
  std::vector<written_object> extract(std::uint64_t revision);

  std::mutex mutex_;
  std::map<std::uint64_t, std::vector<written_object>> by_revision_;
  std::size_t bytes_ = 0;
};

} // namespace custos::cluster

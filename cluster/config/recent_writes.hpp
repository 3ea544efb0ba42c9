#pragma once
// Keeps what the changes that were requested at this node have written, until their audit records
// are made. Reading the objects again would show other callers' changes. It is thread-safe.

#include "cluster/config/config_state.hpp"
#include "messages/written_object.hpp"

#include <map>
#include <mutex>
#include <tuple>

namespace custos::cluster {

/// Returns the objects that a change is about to write in the state on which it was judged.
std::vector<written_object> objects_written(const config_state& state,
                                            const planned_change& change);

class recent_writes {
public:
  /// Forgets the oldest changes beyond a limit, because not every caller takes its own.
  void add(std::uint64_t revision, std::vector<written_object> objects);
  /// Returns what a revision has written to an object, once, or nullopt if that is not known.
  std::optional<written_object> take(std::uint64_t revision, object_kind kind,
                                     const std::string& name);

private:
  /// Changes of hosts and keys do not raise the revision, so it does not identify a change.
  using place = std::tuple<std::uint64_t, object_kind, std::string>;
  std::optional<written_object> extract(const place& at);

  std::mutex mutex_;
  std::map<place, written_object> written_;
  std::size_t bytes_ = 0;
};

} // namespace custos::cluster

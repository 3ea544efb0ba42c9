#pragma once
// State that the coordinator actor changes and any thread reads.

#include <memory>
#include <mutex>
#include <utility>

namespace custos::coordinator {

/// Holds the current, immutable version of a state. It allows one writer and any number of readers.
/// The lock covers only the copy of a pointer.
template <class State>
class snapshot_cell {
public:
  /// Returns the current version, which stays valid while the caller holds it.
  [[nodiscard]] std::shared_ptr<const State> load() const {
    const std::lock_guard guard(mutex_);
    return current_;
  }

  /// Applies `edit` to a copy of the state, and makes that copy the current version.
  template <class Edit>
  void change(const Edit& edit) {
    auto copy = std::make_shared<State>(*load());
    edit(*copy);
    std::shared_ptr<const State> other = std::move(copy);
    const std::lock_guard guard(mutex_);
    current_.swap(other);
  }

private:
  mutable std::mutex mutex_;
  std::shared_ptr<const State> current_ = std::make_shared<const State>();
};

} // namespace custos::coordinator

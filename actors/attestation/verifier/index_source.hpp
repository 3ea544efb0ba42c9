#pragma once
// What is made of a configuration for all verifiers: built once after a change, by the first who
// needs it. An index is made of a snapshot and of the index before, whose work it takes over;
// is_of() says whether one made of another snapshot would be the same.

#include "messages/config.hpp"

#include <memory>
#include <mutex>
#include <utility>

namespace custos::attestation {

/// Thread-safe. While one thread makes a new index, others that need it wait.
template <class Index>
class index_source {
public:
  [[nodiscard]] std::shared_ptr<const Index> of(const config_ptr& config) const {
    const std::lock_guard guard(mutex_);
    if (!current_ || !current_->is_of(*config))
      current_ = std::make_shared<const Index>(*config, current_.get());
    return current_;
  }

private:
  mutable std::mutex mutex_; ///< guards current_
  mutable std::shared_ptr<const Index> current_;
};

/// One verifier's hold on it: asks the source only when the snapshot is another one, which a hot
/// path sees at once. Not thread-safe.
template <class Index>
class index_reader {
public:
  explicit index_reader(std::shared_ptr<const index_source<Index>> source)
      : source_(std::move(source)) {}
  const std::shared_ptr<const Index>& at(const config_ptr& config) {
    if (config != config_ || !index_) {
      index_ = source_->of(config);
      config_ = config;
    }
    return index_;
  }

private:
  std::shared_ptr<const index_source<Index>> source_;
  config_ptr config_;
  std::shared_ptr<const Index> index_;
};

} // namespace custos::attestation

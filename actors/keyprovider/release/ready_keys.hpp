#pragma once
// Primary keys of one provider that are in memory and may be used without asking anyone, as its
// session shows them to other threads. Thread-safe.

#include "actors/keyprovider/primary_keys.hpp"

#include <limits>
#include <memory>
#include <mutex>

namespace custos::keyprovider {

/// What a session knows at one moment.
struct ready_provider {
  std::map<std::string, ready_key> keys; ///< by id
  /// New keys are sealed here whatever the mode says: a native provider.
  bool native = false;
  /// When, in mode automatic, new keys are sealed here: unix seconds, both included.
  std::int64_t seals_here_from = std::numeric_limits<std::int64_t>::max();
  std::int64_t seals_here_until = std::numeric_limits<std::int64_t>::min();
};

class ready_keys {
public:
  void show(ready_provider present);
  /// The key that new keys of this provider are sealed under. Null: not in memory, not sealed here,
  /// or not allowed; the provider's session knows which.
  [[nodiscard]] crypto::secret_ptr to_seal(const key_provider& provider, std::int64_t now) const;
  /// The key of this id, for ciphertexts that were made here. Null: as above.
  [[nodiscard]] crypto::secret_ptr to_open(const std::string& id, std::int64_t now) const;

private:
  mutable std::mutex mutex_;
  ready_provider present_;
};
using ready_keys_ptr = std::shared_ptr<ready_keys>;

} // namespace custos::keyprovider

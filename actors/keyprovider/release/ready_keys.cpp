#include "actors/keyprovider/release/ready_keys.hpp"

#include <utility>

namespace custos::keyprovider {

namespace {

crypto::secret_ptr find(const ready_provider& in, const std::string& id, key_use use,
                        std::int64_t now) {
  const auto found = in.keys.find(id);
  if (found == in.keys.end())
    return nullptr;
  const auto& k = found->second;
  const bool allowed = use == key_use::protect ? k.protects : k.processes;
  return allowed && now >= k.from && now <= k.until ? k.key : nullptr;
}

} // namespace

void ready_keys::show(ready_provider present) {
  const std::lock_guard guard(mutex_);
  present_ = std::move(present);
}

crypto::secret_ptr ready_keys::to_seal(const key_provider& provider, std::int64_t now) const {
  const std::lock_guard guard(mutex_);
  const bool automatic = provider.mode == primary_key_mode::automatic &&
                         now >= present_.seals_here_from && now <= present_.seals_here_until;
  if (!present_.native && !automatic && provider.mode != primary_key_mode::local)
    return nullptr;
  return find(present_, provider.primary_key_id, key_use::protect, now);
}

crypto::secret_ptr ready_keys::to_open(const std::string& id, std::int64_t now) const {
  const std::lock_guard guard(mutex_);
  return find(present_, id, key_use::process, now);
}

} // namespace custos::keyprovider

#include "actors/keyprovider/register/unproven_roots.hpp"

#include "actors/keyprovider/gate/refusal.hpp"
#include "messages/checks.hpp"

namespace custos::keyprovider {

void unproven_roots::count(const std::string& provider, const std::string& host, bool adds) {
  const std::lock_guard guard(mutex_);
  const auto place = entries_.try_emplace({provider, host}).first;
  if (adds)
    ++place->second;
  else if (--place->second == 0)
    entries_.erase(place);
}

bool unproven_roots::contains(const std::string& provider, const std::string& host) const {
  const std::lock_guard guard(mutex_);
  return entries_.contains({provider, host});
}

std::vector<std::pair<std::string, std::string>> unproven_roots::all() const {
  const std::lock_guard guard(mutex_);
  std::vector<std::pair<std::string, std::string>> out;
  out.reserve(entries_.size());
  for (const auto& entry : entries_)
    out.push_back(entry.first);
  return out;
}

void unproven_roots::set_loading(bool is_loading) {
  const std::lock_guard guard(mutex_);
  is_loading_ = is_loading;
}

result<void> unproven_roots::check_exempt(const std::string& provider,
                                          const std::string& host) const {
  const std::lock_guard guard(mutex_);
  if (entries_.contains({provider, host}))
    return {};
  if (!is_loading_)
    return root_key_refusal();
  auto later = make_error(errc::unavailable, "the node is still reading its register of keys");
  later.retryable = true;
  return later;
}

error root_key_refusal() {
  return refusal(errc::forbidden, checks::gate_phase,
                 "the key of a root disk opens only in an initramfs");
}

} // namespace custos::keyprovider

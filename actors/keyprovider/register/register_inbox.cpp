#include "actors/keyprovider/register/register_inbox.hpp"

#include "actors/keyprovider/gate/refusal.hpp"

#include <utility>

namespace custos::keyprovider {

result<void> register_inbox::add(register_note note) {
  note.at_ms = now_ms_();
  const std::lock_guard guard(mutex_);
  if (is_leaving_ && note.what != key_sighting::opened) {
    auto why =
        refusal(errc::unavailable, "cluster-leaving",
                "this node is leaving its cluster and cannot record the key; use another node");
    why.retryable = true;
    return why;
  }
  if (waiting_.size() < register_notes_waiting_max)
    waiting_.push_back(std::move(note));
  else
    ++dropped_;
  return {};
}

void register_inbox::set_leaving(bool is_leaving) {
  const std::lock_guard guard(mutex_);
  is_leaving_ = is_leaving;
}

std::vector<register_note> register_inbox::take() {
  const std::lock_guard guard(mutex_);
  return std::exchange(waiting_, {});
}

std::uint64_t register_inbox::dropped() const {
  const std::lock_guard guard(mutex_);
  return dropped_;
}

} // namespace custos::keyprovider

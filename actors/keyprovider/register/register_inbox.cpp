#include "actors/keyprovider/register/register_inbox.hpp"

#include "actors/keyprovider/gate/refusal.hpp"

#include <algorithm>
#include <span>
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
  if (note.what == key_sighting::opened && merge_repetition(note))
    return {};
  if (waiting_.size() < register_notes_waiting_max)
    waiting_.push_back(std::move(note));
  else
    ++dropped_;
  return {};
}

/// Returns true if the note only repeats a recent one, which then takes its time.
bool register_inbox::merge_repetition(const register_note& note) {
  constexpr std::size_t compared_max = 16;
  const auto recent = std::span(waiting_).last(std::min(waiting_.size(), compared_max));
  const auto last = std::find_if(recent.rbegin(), recent.rend(),
                                 [&note](const register_note& one) { return one.id == note.id; });
  if (last == recent.rend())
    return false;
  const auto earlier_ms = std::exchange(last->at_ms, note.at_ms);
  if (*last == note)
    return true;
  last->at_ms = earlier_ms;
  return false;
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

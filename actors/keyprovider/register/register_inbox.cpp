#include "actors/keyprovider/register/register_inbox.hpp"

#include <utility>

namespace custos::keyprovider {

void register_inbox::add(register_note note) {
  note.at_ms = now_ms_();
  const std::lock_guard guard(mutex_);
  if (waiting_.size() < register_notes_waiting_max)
    waiting_.push_back(std::move(note));
  else
    ++dropped_;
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

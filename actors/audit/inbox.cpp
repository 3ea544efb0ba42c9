#include "actors/audit/inbox.hpp"

#include <utility>

namespace custos::audit {

namespace {

std::size_t text_bytes_of(const audit_record& r) {
  return r.actor.size() + r.remote.size() + r.action.size() + r.object.size() + r.outcome.size() +
         r.detail.size();
}

} // namespace

wake inbox::put(entry e) {
  const auto needed = e.done ? wake::now : wake::soon;
  const std::lock_guard guard(mutex_);
  if (closed_)
    return wake::no;
  if (e.done || has_place_for(e.record))
    waiting_.entries.push_back(std::move(e));
  if (needed <= asked_)
    return wake::no;
  asked_ = needed;
  return needed;
}

wake inbox::put_barrier(std::function<void(bool)> done) {
  const std::lock_guard guard(mutex_);
  if (closed_)
    return wake::no;
  waiting_.barriers.push_back(std::move(done));
  return std::exchange(asked_, wake::now) == wake::now ? wake::no : wake::now;
}

/// A stranger's record may come back shorter. Under the lock.
bool inbox::has_place_for(audit_record& record) {
  if (is_strangers(record)) {
    // When, and whether the disk has room, is for the log: it counts them once more.
    auto shown = waiting_.strangers.note(std::move(record), 0, true);
    if (!shown)
      return false;
    record = *std::move(shown);
    return true;
  }
  const auto bytes = text_bytes_of(record);
  if (records_ >= waiting_records_max || bytes_ + bytes > waiting_bytes_max) {
    ++waiting_.lost;
    gauges_->lost_records.fetch_add(1, std::memory_order_relaxed);
    // Under the lock, so that it comes before what the log says when it has told of the loss.
    gauges_->writable.store(false, std::memory_order_relaxed);
    return false;
  }
  ++records_;
  bytes_ += bytes;
  return true;
}

std::size_t inbox::size() {
  const std::lock_guard guard(mutex_);
  return waiting_.entries.size();
}

inbox::contents inbox::take() {
  const std::lock_guard guard(mutex_);
  asked_ = wake::no;
  records_ = 0;
  bytes_ = 0;
  ++batches_taken_;
  return std::exchange(waiting_, {});
}

void inbox::mark_flushed() {
  const std::lock_guard guard(mutex_);
  batches_flushed_ = batches_taken_;
  flushed_.notify_all();
}

bool inbox::await_flush(std::chrono::steady_clock::time_point deadline) {
  std::unique_lock lock(mutex_);
  const auto batch = batches_taken_ + (waiting_.entries.empty() ? 0 : 1);
  return flushed_.wait_until(lock, deadline, [&] { return batches_flushed_ >= batch; });
}

void inbox::close() {
  // Destroyed after the lock is given back: a callback may do anything then.
  contents dropped;
  const std::lock_guard guard(mutex_);
  closed_ = true;
  std::swap(dropped, waiting_);
}

} // namespace custos::audit

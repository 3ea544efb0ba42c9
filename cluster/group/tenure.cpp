#include "cluster/group/tenure.hpp"

#include <map>

namespace custos::cluster::group {

namespace {

constexpr std::size_t waiting_batch_bytes_max = 128U << 20U;
/// The coordinator's memory already has the change, so it cannot continue without the batch.
constexpr raft::milliseconds batch_patience_ms = 10'000;
constexpr std::size_t change_overhead_bytes = 8;

error tenure_has_ended() {
  return make_error(errc::unavailable, "this coordinator is no longer the active one. Try again");
}

} // namespace

/// Shows the committed state with the waiting batches on top of it.
class tenure::view final : public rocksdb::kv_store {
public:
  view(std::shared_ptr<tenure> owner, const std::string& name)
      : owner_(std::move(owner)), prefix_(name + "/") {}

  result<std::optional<bytes>> get(std::string_view key) const override {
    const auto shared_key = prefix_ + std::string(key);
    const auto waiting = owner_->waiting();
    CUSTOS_TRY(auto out, owner_->store_->get(std::string(state_prefix) + shared_key));
    for (const auto& batch : waiting)
      for (const auto& c : batch.changes->changes())
        if (c.prefix ? shared_key.starts_with(c.key) : shared_key == c.key)
          out = c.value;
    return out;
  }

  result<std::vector<rocksdb::kv_entry>> scan(std::string_view prefix) const override {
    const auto shared_prefix = prefix_ + std::string(prefix);
    const auto waiting = owner_->waiting();
    CUSTOS_TRY(auto stored, owner_->store_->scan(std::string(state_prefix) + shared_prefix));
    std::map<std::string, bytes> found;
    for (auto& entry : stored)
      found.emplace_hint(found.end(), entry.key.substr(state_prefix.size()),
                         std::move(entry.value));
    for (const auto& batch : waiting)
      for (const auto& c : batch.changes->changes()) {
        if (c.prefix)
          std::erase_if(found, [&c](const auto& one) { return one.first.starts_with(c.key); });
        else if (!c.value)
          found.erase(c.key);
        else if (c.key.starts_with(shared_prefix))
          found[c.key] = *c.value;
      }
    std::vector<rocksdb::kv_entry> out;
    out.reserve(found.size());
    for (auto& [key, value] : found)
      out.push_back({key.substr(prefix_.size()), std::move(value)});
    return out;
  }

  result<void> write(const rocksdb::write_batch& batch, rocksdb::durability how) override {
    const bool is_synced = how == rocksdb::durability::synced;
    std::size_t total = 0;
    for (const auto& c : batch.changes()) {
      total += size_of(c);
      if (state_prefix.size() + prefix_.size() + c.key.size() > rocksdb::key_bytes_max ||
          (is_synced ? total : size_of(c)) > batch_bytes_max)
        return make_error(errc::too_large, "the change is too large to replicate to the other "
                                           "coordinators. Make it in several smaller calls");
    }
    rocksdb::write_batch part;
    std::size_t size = 0;
    for (const auto& c : batch.changes()) {
      if (size + size_of(c) > batch_bytes_max)
        CUSTOS_CHECK(owner_->write(std::exchange(part, {}), std::exchange(size, 0), false));
      size += size_of(c);
      add_prefixed(part, prefix_, c);
    }
    return owner_->write(std::move(part), size, is_synced);
  }

private:
  [[nodiscard]] std::size_t size_of(const rocksdb::write_batch::change& c) const {
    return change_overhead_bytes + prefix_.size() + c.key.size() + (c.value ? c.value->size() : 0);
  }

  const std::shared_ptr<tenure> owner_;
  const std::string prefix_;
};

tenure::tenure(std::shared_ptr<const rocksdb::kv_store> store, raft::log_index claim,
               raft::milliseconds valid_until, group_clock clock, std::function<void()> wake)
    : store_(std::move(store)), claim_(claim), clock_(std::move(clock)), wake_(std::move(wake)),
      valid_until_(valid_until) {
  // This empty batch shows later claimants that this holder has waited for its predecessors.
  waiting_.push_back({std::make_shared<const rocksdb::write_batch>(), 0, clock_()});
}

std::shared_ptr<rocksdb::kv_store> tenure::store(const std::string& name) {
  return std::make_shared<view>(shared_from_this(), name);
}

bool tenure::is_valid() {
  const std::lock_guard guard(mutex_);
  return is_valid_locked();
}

bool tenure::is_valid_locked() {
  const auto now = clock_();
  if (now < valid_until_ && (waiting_.empty() || now < waiting_.front().since + batch_patience_ms))
    return true;
  valid_until_ = 0;
  changed_.notify_all();
  return false;
}

void tenure::extend(raft::milliseconds valid_until) {
  const std::lock_guard guard(mutex_);
  if (is_valid_locked())
    valid_until_ = std::max(valid_until_, valid_until);
}

void tenure::end() {
  const std::lock_guard guard(mutex_);
  valid_until_ = 0;
  changed_.notify_all();
}

std::shared_ptr<const rocksdb::write_batch> tenure::batch(std::uint64_t number) const {
  const std::lock_guard guard(mutex_);
  if (number <= applied_ || number - applied_ > waiting_.size())
    return nullptr;
  return waiting_[number - applied_ - 1].changes;
}

void tenure::applied(std::uint64_t number) {
  const std::lock_guard guard(mutex_);
  for (; applied_ < number && !waiting_.empty(); ++applied_) {
    waiting_bytes_ -= waiting_.front().size;
    waiting_.pop_front();
  }
  changed_.notify_all();
}

bool tenure::has_unapplied() const {
  const std::lock_guard guard(mutex_);
  return !waiting_.empty();
}

std::deque<tenure::waiting_batch> tenure::waiting() const {
  const std::lock_guard guard(mutex_);
  return waiting_;
}

result<void> tenure::write(rocksdb::write_batch batch, std::size_t size, bool waits) {
  std::unique_lock held(mutex_);
  if (!is_valid_locked())
    return tenure_has_ended();
  if (waiting_bytes_ + size > waiting_batch_bytes_max)
    return make_error(errc::overloaded, "too many changes are waiting for the other coordinators");
  waiting_.push_back(
      {std::make_shared<const rocksdb::write_batch>(std::move(batch)), size, clock_()});
  waiting_bytes_ += size;
  const auto number = applied_ + waiting_.size();
  wake_(); // The replica's owner outlives the tenure's end, which the mutex holds back.
  if (!waits)
    return {};
  changed_.wait(held, [&] { return applied_ >= number || valid_until_ == 0; });
  return applied_ >= number ? result<void>() : tenure_has_ended();
}

} // namespace custos::cluster::group

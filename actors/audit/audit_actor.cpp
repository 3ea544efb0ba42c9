#include "actors/audit/audit_actor.hpp"

#include "actors/audit/caller_budget.hpp"
#include "actors/audit/strangers.hpp"
#include "messages/caf_error.hpp"

#include <thread>
#include <utility>
#include <vector>

namespace custos::audit {

namespace {

/// The tick is the actor's message to itself: it comes behind every record that is waiting already,
/// so that one sync serves all of them.
using audit_self = audit_api::extend<caf::reacts_to<tick>>;

constexpr std::uint64_t checkpoint_tick = 1;
constexpr std::uint64_t soon_tick = 2;
constexpr std::uint64_t strangers_tick = 3;
constexpr std::uint64_t retry_tick = 4;
/// How long a record that nobody waits for waits for others, to share a sync with them.
constexpr std::chrono::milliseconds patience{5};
/// The same while such records come without a pause: a sync costs as much as judging evidence.
constexpr std::chrono::milliseconds patience_in_a_rush{50};
constexpr std::size_t rush_records_min = 3;

class audit_actor : public audit_self::base {
public:
  audit_actor(caf::actor_config& cfg, audit_log log, audit_dependencies given)
      : audit_self::base(cfg), log_(std::move(log)), deps_(std::move(given)) {
    deps_.gauges->sequence = log_.head().sequence;
    set_default_handler(caf::drop);
    // Whoever ends this actor without a drain still gets what was accepted onto the disk.
    set_exit_handler([this](caf::exit_msg& message) {
      flush_and_sign();
      quit(std::move(message.reason));
    });
  }

  const char* name() const override { return "audit"; }

  void on_exit() override {
    if (deps_.records)
      deps_.records->close();
  }

  audit_self::behavior_type make_behavior() override {
    return {
        [this](const audit_record& record) { take(record); },
        [this](const audit_append& call) -> caf::result<audit_appended> {
          // Not in one expression with what follows: it may flush, and so answer those who wait.
          const auto sequence = take(call.record);
          if (!sequence)
            return audit_appended{log_.head().sequence};
          auto promise = make_response_promise<audit_appended>();
          waiting_.emplace_back(promise, *sequence);
          return promise;
        },
        [this](drain) -> caf::result<drained> {
          flush_and_sign();
          if (failure_)
            return to_caf(*failure_);
          return drained{};
        },
        [this](const tick& t) {
          if (t.id == checkpoint_tick) {
            checkpoint_awaited_ = false;
            return sign_from(1);
          }
          if (t.id == strangers_tick) {
            tell_of_strangers();
            return await_strangers();
          }
          if (t.id == retry_tick)
            return try_again();
          if (t.id == soon_tick)
            return delayed_send(this, clock().now() < rush_until_ ? patience_in_a_rush : patience,
                                tick{});
          let_calls_catch_up();
          tick_sent_ = true; // what is read now is flushed now
          read_inbox();
          flush();
          release_readers();
          tick_sent_ = false;
          if (buffered_ != 0) // a checkpoint
            wake();
        },
    };
  }

private:
  /// If the processors are busy, calls that are ready run first and then share the next sync.
  void let_calls_catch_up() const {
    constexpr unsigned yields_max = 3;
    for (unsigned i = 0; deps_.records && i < yields_max; ++i) {
      const auto before = deps_.records->size();
      std::this_thread::yield();
      if (deps_.records->size() == before)
        return;
    }
  }

  void read_inbox() {
    if (!deps_.records)
      return;
    auto waiting = deps_.records->take();
    for (auto& one : waiting.entries) {
      const bool is_written = take(one.record).has_value();
      if (one.done && is_written)
        waiting_outside_.push_back(std::move(one.done));
      else if (one.done)
        one.done(true);
    }
    strangers_.add(std::move(waiting.strangers));
    barriers_ = std::move(waiting.barriers);
    has_lost_records_ = waiting.lost != 0;
    if (waiting.lost == 0)
      return;
    deps_.complain("audit log: " + std::to_string(waiting.lost) +
                   " records lost, too many waited for the disk");
    lost_ += waiting.lost;
    tell_loss();
  }

  /// The record's number in the chain; nothing: it was counted.
  std::optional<std::uint64_t> take(const audit_record& record) {
    const bool is_first = strangers_.empty() && budgets_.empty();
    std::optional<std::uint64_t> out;
    if (!is_strangers(record)) {
      if (budgets_.admits(record))
        out = append(record);
    } else if (const auto shown = strangers_.note(record, deps_.now(), log_.has_spare_room())) {
      out = append(*shown);
    }
    if (is_first)
      await_strangers();
    return out;
  }

  void await_strangers() {
    if (!strangers_.empty() || !budgets_.empty())
      delayed_send(this, std::chrono::seconds(stranger_interval_s), tick{strangers_tick});
  }

  void tell_of_strangers() {
    for (const auto& record : budgets_.end_interval())
      append(record);
    if (log_.has_spare_room())
      for (const auto& record : strangers_.tell(deps_.now()))
        append(record);
  }

  /// The record's number in the chain.
  std::uint64_t append(const audit_record& record) {
    if (buffered_ >= records_per_sync_max || log_.buffered_bytes() >= group_bytes_max)
      flush();
    tell_loss();
    const auto sequence = log_.append(record, deps_.now());
    ++buffered_;
    wake();
    return sequence;
  }

  /// The gap itself goes on record as soon as that is possible.
  void tell_loss() {
    if (lost_ == 0)
      return;
    log_.append({"audit", "", "audit.lost", "", std::string(to_string(errc::storage_failure)),
                 std::to_string(lost_) + " records could not be written"},
                deps_.now());
    told_ += std::exchange(lost_, 0);
  }

  /// Nobody may come while the log cannot be written, since then the service is not ready.
  void try_again() {
    retry_awaited_ = false;
    if (!failure_)
      return;
    tell_loss();
    flush();
  }

  void wake() {
    if (!std::exchange(tick_sent_, true))
      send(this, tick{});
  }

  void flush_and_sign() {
    read_inbox();
    tell_of_strangers();
    flush();
    sign_from(1);
    flush();
    release_readers();
  }

  void release_readers() {
    if (deps_.records)
      deps_.records->mark_flushed();
    for (const auto& done : std::exchange(barriers_, {}))
      done(!failure_ && !has_lost_records_);
  }

  /// Signs when there are that many records without a checkpoint. It goes to disk with the next
  /// group: nobody who waits for a record waits for a signature.
  void sign_from(std::uint64_t records) {
    if (log_.unsigned_records() < records || failure_)
      return;
    if (const auto made = log_.append_checkpoint(deps_.now()); !made)
      return deps_.complain("audit log: no checkpoint: " + made.failure().message);
    ++buffered_;
    wake();
  }

  void sign_when_due() {
    sign_from(records_per_checkpoint);
    if (log_.unsigned_records() != 0 && !std::exchange(checkpoint_awaited_, true))
      delayed_send(this, checkpoint_interval, tick{checkpoint_tick});
  }

  void flush() {
    if (log_.buffered_bytes() == 0)
      return;
    const auto count = std::exchange(buffered_, 0);
    auto waiting = std::exchange(waiting_, {});
    const auto outside = std::exchange(waiting_outside_, {});
    auto written = log_.sync();
    if (count >= rush_records_min)
      rush_until_ = clock().now() + patience;
    auto& gauges = *deps_.gauges;
    gauges.writable.store(written.ok(), std::memory_order_relaxed);
    if (written) {
      failure_.reset();
      told_ = 0;
      gauges.records.fetch_add(count, std::memory_order_relaxed);
      gauges.syncs.fetch_add(1, std::memory_order_relaxed);
      const auto before = gauges.sequence.exchange(log_.head().sequence, std::memory_order_release);
      const bool is_safe = !deps_.await_copy || (waiting.empty() && outside.empty()) ||
                           deps_.await_copy(log_.head().sequence);
      for (auto& [promise, sequence] : waiting)
        if (is_safe)
          promise.deliver(audit_appended{sequence});
        else
          promise.deliver(to_caf(
              make_error(errc::unavailable, "the audit record has not reached another machine")));
      for (const auto& tell : outside)
        tell(is_safe);
      if (!is_safe) // The records had to be written before it was known how they end.
        append({"audit", "", "audit.withheld", "", std::string(to_string(errc::unavailable)),
                "no key or token was released for records " + std::to_string(before + 1) + " to " +
                    std::to_string(log_.head().sequence) + ", because no copy was acknowledged"});
      if (const auto& failed = log_.rotation_failure())
        deps_.complain("audit log: no new file could be begun: " + failed->message);
      return sign_when_due();
    }
    failure_ = std::move(written).failure();
    lost_ += count + std::exchange(told_, 0);
    gauges.lost_records.fetch_add(count, std::memory_order_relaxed);
    gauges.write_failures.fetch_add(1, std::memory_order_relaxed);
    if (count != 0)
      deps_.complain("audit log: " + std::to_string(count) +
                     " records lost, no key is released: " + failure_->message);
    if (!std::exchange(retry_awaited_, true))
      delayed_send(this, retry_interval, tick{retry_tick});
    for (auto& [promise, sequence] : waiting)
      promise.deliver(to_caf(*failure_));
    for (const auto& tell : outside)
      tell(false);
  }

  audit_log log_;
  audit_dependencies deps_;
  std::vector<std::pair<caf::typed_response_promise<audit_appended>, std::uint64_t>> waiting_;
  std::vector<std::function<void(bool)>> waiting_outside_; ///< of the inbox
  std::vector<std::function<void(bool)>> barriers_;
  bool has_lost_records_ = false; ///< The inbox had no room for some of the last records.
  std::size_t buffered_ = 0;
  std::uint64_t lost_ = 0; ///< nothing tells of them yet
  std::uint64_t told_ = 0; ///< of the lost: a record in the buffer tells of them
  caller_budget budgets_;
  stranger_tally strangers_;
  caf::actor_clock::time_point rush_until_; ///< a record that comes sooner is part of one
  bool tick_sent_ = false;
  bool checkpoint_awaited_ = false;
  bool retry_awaited_ = false;
  std::optional<error> failure_; ///< of the last sync
};

} // namespace

audit_api spawn_audit(caf::actor_system& system, audit_log log, audit_dependencies given) {
  return system.spawn<audit_actor, caf::detached>(std::move(log), std::move(given));
}

audit_api spawn_audit_scheduled(caf::actor_system& system, audit_log log,
                                audit_dependencies given) {
  return system.spawn<audit_actor>(std::move(log), std::move(given));
}

recorder recorder_of(const audit_api& log, std::shared_ptr<inbox> records) {
  return [log = caf::actor_cast<caf::weak_actor_ptr>(log),
          records = std::move(records)](audit_record record, std::function<void(bool)> done) {
    const auto needed = records->put({std::move(record), std::move(done)});
    if (needed == wake::no)
      return;
    if (const auto sleeper = caf::actor_cast<audit_self>(log))
      caf::anon_send(sleeper, tick{needed == wake::now ? 0 : soon_tick});
  };
}

std::function<void(std::function<void(bool)>)> flusher_of(const audit_api& log,
                                                          std::shared_ptr<inbox> records) {
  return [&log, records = std::move(records)](std::function<void(bool)> done) {
    if (records->put_barrier(std::move(done)) != wake::no)
      caf::anon_send(caf::actor_cast<audit_self>(log), tick{});
  };
}

} // namespace custos::audit

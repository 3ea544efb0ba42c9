#include "adapters/http/exchange.hpp"
#include "adapters/http/reversal.hpp"

#include <list>
#include <mutex>

namespace custos::http {

namespace internal {

namespace {

/// A server that can reach us reconnects well within this time.
constexpr std::chrono::seconds absence_max{15};
constexpr std::size_t waiting_calls_max = 256;
/// A reboot replaces a live connection once. Two machines with one key do so again and again.
constexpr unsigned replacements_of_a_conflict = 3;

class reversed_client final : public client,
                              public connection_source,
                              public std::enable_shared_from_this<reversed_client> {
public:
  using time = std::chrono::steady_clock::time_point;

  reversed_client(io_pool& pool, std::string name) : pool_(pool), name_(std::move(name)) {}

  void send(call c, callback done) override {
    if (has_conflict())
      return done(
          make_error(errc::unavailable, "two machines connect with the key of " + name_ +
                                            ", so neither is called. Stop the copy, and wait " +
                                            std::to_string(absence_max.count()) + " seconds"));
    url to{"https", "localhost", 443, std::move(c.url)};
    start_exchange({shared_from_this(), std::move(c), std::move(to), name_,
                    client_options().body_bytes_max, std::move(done)});
  }

  result<response> send_wait(call c) override { return wait_for_call(*this, std::move(c)); }

  void add(std::shared_ptr<transport> stream) {
    std::unique_lock held(mutex_);
    if (idle_ && idle_->is_quiet()) {
      const auto now = std::chrono::steady_clock::now();
      replacements_ =
          now - std::exchange(last_replacement_, now) < absence_max ? replacements_ + 1 : 1;
    }
    held.unlock();
    keep({}, std::move(stream));
  }

  std::shared_ptr<transport> take(const std::string&) override {
    const std::lock_guard guard(mutex_);
    replacements_ = 0; // A server's spare connections also replace idle ones, between calls.
    return take_idle();
  }

  /// Only the newest idle connection is kept, because an older one may date from before a reboot.
  void keep(const std::string&, std::shared_ptr<transport> stream) override {
    std::unique_lock held(mutex_);
    absent_since_.reset();
    if (waiting_.empty())
      return idle_.swap(stream);
    const auto first = std::move(waiting_.front());
    waiting_.pop_front();
    held.unlock();
    first.done(std::move(stream));
  }

  void open(const url&, time deadline, connection_callback done) override {
    std::unique_lock held(mutex_);
    if (auto stream = take_idle()) {
      held.unlock();
      return done(std::move(stream));
    }
    const auto now = std::chrono::steady_clock::now();
    absent_since_ = absent_since_.value_or(now);
    if (now - *absent_since_ > absence_max || waiting_.size() >= waiting_calls_max) {
      held.unlock();
      return done(not_connected(errc::unavailable));
    }
    const auto number = ++calls_;
    // The timer keeps this client, so that the call ends even if the client's owner has dropped it.
    auto timeout = pool_.after(std::chrono::ceil<std::chrono::milliseconds>(deadline - now),
                               [self = shared_from_this(), number] { self->give_up(number); });
    waiting_.push_back({number, std::move(done), std::move(timeout)});
  }

private:
  struct waiting_call {
    std::uint64_t number = 0;
    connection_callback done;
    std::shared_ptr<void> timeout;
  };

  bool has_conflict() {
    const std::lock_guard guard(mutex_);
    return replacements_ >= replacements_of_a_conflict &&
           std::chrono::steady_clock::now() - last_replacement_ < absence_max;
  }

  std::shared_ptr<transport> take_idle() {
    auto stream = std::exchange(idle_, nullptr);
    return stream && stream->is_quiet() ? stream : nullptr;
  }

  void give_up(std::uint64_t number) {
    std::unique_lock held(mutex_);
    const auto found = std::ranges::find(waiting_, number, &waiting_call::number);
    if (found == waiting_.end())
      return;
    const auto late = std::move(*found);
    waiting_.erase(found);
    held.unlock();
    late.done(not_connected(errc::timeout));
  }

  [[nodiscard]] error not_connected(errc code) const {
    return make_error(code, name_ + " is not connected. If it is running, its log has the cause");
  }

  io_pool& pool_;
  const std::string name_;
  std::mutex mutex_; ///< This guards the members below.
  std::shared_ptr<transport> idle_;
  std::list<waiting_call> waiting_;
  std::optional<time> absent_since_;
  std::uint64_t calls_ = 0;
  unsigned replacements_ = 0; ///< New connections that replaced a live one since the last call.
  time last_replacement_;
};

} // namespace

void add_reversed_connection(client& to, std::shared_ptr<transport> stream) {
  dynamic_cast<reversed_client&>(to).add(std::move(stream));
}

} // namespace internal

std::shared_ptr<client> create_reversed_client(io_pool& pool, std::string name) {
  return std::make_shared<internal::reversed_client>(pool, std::move(name));
}

} // namespace custos::http

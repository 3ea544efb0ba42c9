#include "adapters/files/descriptor.hpp"
#include "adapters/http/addresses.hpp"
#include "adapters/http/forwarded.hpp"
#include "adapters/http/loop.hpp"
#include "adapters/http/reversal.hpp"
#include "adapters/http/session.hpp"

#include <algorithm>
#include <deque>
#include <limits>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace custos::http {

namespace internal {

/// A connection that nobody has begun yet.
using arrival = files::descriptor;

/// The listening socket, and who has come and waits to be begun, oldest first. A thread begins one
/// connection and does what else there is to do before it begins the next: one that is busy gets
/// fewer, and those that are idle take turns.
class listener : public std::enable_shared_from_this<listener> {
public:
  listener(io_pool& pool, std::shared_ptr<server_state> state)
      : state_(std::move(state)), loops_(loops_of(pool)), acceptor_(*loops_.front()) {
    for (const auto& one : loops_)
      idle_.push_back(one.get());
  }

  result<std::uint16_t> bind() {
    constexpr int waiting_max = 1 << 16; // the kernel makes it less, as it is set (somaxconn)
    error_code failed;
    listen_at(acceptor_, state_->options.address, state_->options.port, waiting_max, failed);
    if (!failed)
      acceptor_.native_non_blocking(true, failed);
    if (failed)
      return make_error(errc::io_failure, "cannot listen on " + state_->options.address + ":" +
                                              std::to_string(state_->options.port) + ": " +
                                              failed.message());
    const auto bound = acceptor_.local_endpoint(failed);
    protocol_ = bound.protocol();
    return bound.port();
  }

  void start() {
    asio::post(acceptor_.get_executor(), [self = shared_from_this()] { self->wait(); });
  }
  void close() {
    asio::post(acceptor_.get_executor(), [self = shared_from_this()] {
      error_code ignored;
      self->acceptor_.close(ignored);
      const std::lock_guard guard(self->mutex_);
      self->arrived_.clear();
    });
  }
  [[nodiscard]] std::size_t waiting() {
    const std::lock_guard guard(mutex_);
    return arrived_.size();
  }

private:
  void wait() {
    acceptor_.async_wait(tcp::acceptor::wait_read, [self = shared_from_this()](error_code ec) {
      if (!ec)
        self->take_in();
    });
  }

  /// Takes connections out of the kernel's queue, which is short: whom it has no place for is
  /// dropped there, tries again after seconds, and may be reset.
  void take_in() {
    constexpr unsigned at_once_max = 256; // this thread has other work, too
    for (unsigned taken = 0; taken < at_once_max; ++taken) {
      if (state_->draining || !has_place())
        return; // begin_next() comes back when there is one
      const int descriptor =
          ::accept4(acceptor_.native_handle(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
      if (descriptor >= 0)
        arrived(arrival(descriptor));
      else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM)
        return take_in_later();
      else if (errno == EAGAIN || errno == EWOULDBLOCK)
        break;
      // Else one that has failed already (accept(2), "Error handling"): the next.
    }
    wait();
  }

  /// Whoever waits takes up a place. One may wait when all are taken: has_room() finds it another.
  bool has_place() {
    const std::lock_guard guard(mutex_);
    full_ = !arrived_.empty() && state_->open + arrived_.size() >= state_->options.connections_max;
    return !full_;
  }

  void arrived(arrival one) {
    loop* home = nullptr;
    {
      const std::lock_guard guard(mutex_);
      arrived_.push_back(std::move(one));
      if (idle_.empty())
        return;
      home = idle_.front();
      idle_.pop_front();
    }
    asio::post(*home, [self = shared_from_this(), home] { self->begin_next(*home); });
  }

  /// On that thread.
  void begin_next(loop& home) {
    std::optional<arrival> next;
    bool was_full = false;
    {
      const std::lock_guard guard(mutex_);
      if (arrived_.empty() || state_->draining) {
        idle_.push_back(&home);
        return;
      }
      next.emplace(std::move(arrived_.front()));
      arrived_.pop_front();
      was_full = std::exchange(full_, false);
    }
    if (was_full)
      asio::post(acceptor_.get_executor(), [self = shared_from_this()] { self->take_in(); });
    begin(home, *std::move(next));
    asio::post(home, [self = shared_from_this(), &home] { self->begin_next(home); });
  }

  void begin(loop& home, arrival one) {
    ++state_->accepted;
    socket accepted(home.get_executor());
    error_code failed; // The kernel may refuse, for want of memory.
    accepted.assign(protocol_, one.get(), failed);
    if (failed) {
      ++state_->refused;
      return;
    }
    one.release();
    const auto next = std::make_shared<session>(std::move(accepted), state_);
    if (admit(*next))
      next->start(); // else it is closed by going out of scope
  }

  /// Looks for a place and takes it under one lock: all threads begin connections at once.
  bool admit(session& next) {
    const std::lock_guard guard(state_->mutex);
    if (!has_room()) {
      ++state_->refused;
      return false;
    }
    return state_->enter(next);
  }

  /// Under the lock.
  bool has_room() {
    const auto open = state_->sessions.size();
    if (open < state_->options.connections_max)
      return true;
    if (open >= state_->options.connections_max + ended_at_once())
      return false; // those that were to end had just been asked for something
    if (promised_ == 0)
      promised_ = make_room();
    if (promised_ == 0)
      return false;
    --promised_;
    return true;
  }

  [[nodiscard]] std::size_t ended_at_once() const {
    return 1 + state_->options.connections_max / 64;
  }

  /// Under the lock: ends connections that have been idle for longest, some at once since looking
  /// at all of them takes a while. How many.
  std::size_t make_room() {
    std::vector<std::pair<session::clock::time_point, session*>> idle;
    const auto now = session::clock::now();
    for (auto* const one : state_->sessions)
      if (const auto since = one->idle_since(); since <= now)
        idle.emplace_back(since, one);
    const auto ended = std::min(idle.size(), ended_at_once());
    std::partial_sort(idle.begin(), idle.begin() + static_cast<std::ptrdiff_t>(ended), idle.end());
    for (std::size_t i = 0; i < ended; ++i)
      idle[i].second->drain();
    state_->made_room += ended;
    return ended;
  }

  /// Out of descriptors or memory: trying at once would spin.
  void take_in_later() {
    constexpr std::chrono::milliseconds pause{50};
    const auto retry = std::make_shared<asio::steady_timer>(*loops_.front(), pause);
    retry->async_wait([self = shared_from_this(), retry](error_code stopped) {
      if (!stopped)
        self->take_in();
    });
  }

  std::shared_ptr<server_state> state_;
  const loop::all_loops& loops_;
  asio::basic_socket_acceptor<tcp, own_thread> acceptor_;
  tcp protocol_ = tcp::v4();
  std::size_t promised_ = 0; ///< under the lock of the state: places of connections that end

  std::mutex mutex_; ///< guards what follows
  std::deque<arrival> arrived_;
  std::deque<loop*> idle_; ///< those that have no connection to begin
  bool full_ = false;      ///< the rest waits in the kernel until one here is begun
};

class listening_server : public server {
public:
  listening_server(io_pool& pool, std::shared_ptr<server_state> state)
      : state_(std::move(state)), listener_(std::make_shared<listener>(pool, state_)) {}
  // A lock that fails here ends the process, as it should.
  // NOLINTNEXTLINE(bugprone-exception-escape)
  ~listening_server() override { drain(std::chrono::milliseconds(0)); }

  result<void> bind() {
    CUSTOS_TRY(port_, listener_->bind());
    return {};
  }

  void start() override { listener_->start(); }
  [[nodiscard]] std::uint16_t port() const override { return port_; }

  [[nodiscard]] server_counters counters() const override {
    server_counters c;
    {
      const std::lock_guard guard(state_->mutex);
      c.connections = state_->sessions.size();
    }
    c.waiting = listener_->waiting();
    c.accepted = state_->accepted;
    c.refused = state_->refused;
    c.made_room = state_->made_room;
    c.requests = state_->requests;
    c.bad_requests = state_->bad_requests;
    c.handshake_failures = state_->handshake_failures;
    return c;
  }

  result<void> set_identity(const tls_identity& identity) override {
    CUSTOS_TRY(auto context, make_server_context(identity, state_->options));
    if (state_->reversed_tls)
      offer_reversal(context.get(), state_->reversed_tls.get());
    const std::lock_guard guard(state_->mutex);
    if (state_->tls) // plain HTTP stays so
      state_->tls = std::move(context);
    return {};
  }

  void drain(std::chrono::milliseconds deadline) override {
    state_->draining = true;
    listener_->close();
    state_->drain(deadline);
  }

  void accept_forwarding_notes(crypto::secret_ptr key) { state_->forwarding_key = std::move(key); }

  result<void> accept_reversed(const tls_identity& identity, reversed_client_finder find) {
    if (!state_->tls)
      return make_error(errc::unsupported, "reversed connections need TLS");
    CUSTOS_TRY(state_->reversed_tls, make_server_context(identity, state_->options));
    state_->find_reversed = std::move(find);
    offer_reversal(state_->tls.get(), state_->reversed_tls.get());
    return {};
  }

private:
  std::shared_ptr<server_state> state_;
  std::shared_ptr<listener> listener_;
  std::uint16_t port_ = 0;
};

/// What the process may open, without what its stores and other connections need.
std::size_t connections_possible() {
  constexpr rlim_t others = 1024;
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur == RLIM_INFINITY)
    return std::numeric_limits<std::size_t>::max();
  return files.rlim_cur > 2 * others ? files.rlim_cur - others : files.rlim_cur / 2;
}

} // namespace internal

result<std::unique_ptr<server>> server::listen(io_pool& pool, server_options options, handler h) {
  auto state = std::make_shared<internal::server_state>();
  if (options.tls) {
    CUSTOS_TRY(state->tls, internal::make_server_context(*options.tls, options));
    options.tls.reset();
  }
  CUSTOS_TRY(state->proxies, trusted_proxies::read(options.trusted_proxies));
  state->options = std::move(options);
  state->options.connections_max =
      std::min(state->options.connections_max, internal::connections_possible());
  state->handle = std::move(h);
  auto out = std::make_unique<internal::listening_server>(pool, std::move(state));
  CUSTOS_CHECK(out->bind());
  return std::unique_ptr<server>(std::move(out));
}

result<void> accept_reversed(server& listener, const tls_identity& identity,
                             reversed_client_finder find) {
  return dynamic_cast<internal::listening_server&>(listener).accept_reversed(identity,
                                                                             std::move(find));
}

void accept_forwarding_notes(server& listener, crypto::secret_ptr key) {
  dynamic_cast<internal::listening_server&>(listener).accept_forwarding_notes(std::move(key));
}

} // namespace custos::http

#include "adapters/http/exchange.hpp"
#include "adapters/http/patient_client.hpp"
#include "adapters/http/undated_client.hpp"
#include "adapters/http/unverified_client.hpp"

#include <algorithm>
#include <deque>
#include <mutex>

namespace custos::http {

namespace internal {

using clock = std::chrono::steady_clock;

struct kept_connection {
  std::shared_ptr<transport> stream;
  clock::time_point since;
};

class pooled_client : public client,
                      public connection_source,
                      public std::enable_shared_from_this<pooled_client> {
public:
  pooled_client(io_pool& pool, client_options options, ssl_ctx_ptr tls)
      : pool_(pool), options_(std::move(options)), tls_(std::move(tls)) {
    // They are in the context; a coordinator has thousands of clients.
    options_.identity.reset();
    options_.trusted_pem = {};
  }

  void send(call c, callback done) override;
  result<response> send_wait(call c) override { return wait_for_call(*this, std::move(c)); }

  std::shared_ptr<transport> take(const std::string& origin) override;
  void keep(const std::string& origin, std::shared_ptr<transport> stream) override;
  void open(const url& to, clock::time_point deadline, connection_callback done) override {
    dial(pool_,
         {to,
          tls_,
          deadline,
          options_.connect_timeout,
          options_.pinned,
          checks_dates_,
          {},
          redial_patience_},
         std::move(done));
  }

  io_pool& pool_;
  client_options options_;
  ssl_ctx_ptr tls_;
  bool checks_dates_ = true; ///< set before the first call
  std::chrono::milliseconds redial_patience_{0};

private:
  /// Ends connections that have been idle for too long, and comes again while there are others.
  void sweep();
  void sweep_at(clock::time_point when);

  std::mutex mutex_;                                                     ///< guards what follows
  std::map<std::string, std::deque<kept_connection>, std::less<>> kept_; ///< oldest first
  std::optional<asio::steady_timer> sweeper_;
  bool sweeps_ = false;
};

std::shared_ptr<transport> pooled_client::take(const std::string& origin) {
  const std::lock_guard guard(mutex_);
  const auto found = kept_.find(origin);
  if (found == kept_.end())
    return nullptr;
  auto& list = found->second;
  const auto oldest = clock::now() - options_.idle_timeout;
  while (!list.empty()) {
    auto newest = std::move(list.back());
    list.pop_back();
    // An answer that nobody asked for would be taken for that of the next call.
    if (newest.since >= oldest && newest.stream->is_quiet())
      return std::move(newest.stream);
  }
  return nullptr;
}

void pooled_client::keep(const std::string& origin, std::shared_ptr<transport> stream) {
  const std::lock_guard guard(mutex_);
  auto& list = kept_[origin];
  if (list.size() >= options_.idle_connections_max)
    list.pop_front();
  list.push_back({std::move(stream), clock::now()});
  if (!sweeps_)
    sweep_at(list.back().since + options_.idle_timeout);
}

void pooled_client::sweep_at(clock::time_point when) {
  sweeps_ = true;
  sweeper_.emplace(pool_.context(), when);
  sweeper_->async_wait([weak = weak_from_this()](error_code ec) {
    if (const auto self = weak.lock(); self && !ec)
      self->sweep();
  });
}

void pooled_client::sweep() {
  std::vector<std::shared_ptr<transport>> ended; // outside of the lock
  const std::lock_guard guard(mutex_);
  const auto now = clock::now();
  auto next = clock::time_point::max();
  for (auto it = kept_.begin(); it != kept_.end();) {
    auto& list = it->second;
    while (!list.empty() && list.front().since + options_.idle_timeout <= now) {
      ended.push_back(std::move(list.front().stream));
      list.pop_front();
    }
    if (list.empty()) {
      it = kept_.erase(it);
      continue;
    }
    next = std::min(next, list.front().since + options_.idle_timeout);
    ++it;
  }
  sweeps_ = false;
  if (next != clock::time_point::max())
    sweep_at(next);
}

void pooled_client::send(call c, callback done) {
  auto where = parse_url(c.url);
  if (!where)
    return done(where.failure());
  auto origin = origin_of(*where);
  start_exchange({shared_from_this(), std::move(c), *std::move(where), std::move(origin),
                  options_.body_bytes_max, std::move(done)});
}

} // namespace internal

result<std::shared_ptr<client>> client::create(io_pool& pool, client_options options) {
  CUSTOS_TRY(auto tls, internal::shared_client_context(options));
  return std::shared_ptr<client>(
      std::make_shared<internal::pooled_client>(pool, std::move(options), std::move(tls)));
}

result<std::shared_ptr<client>> create_undated_client(io_pool& pool, client_options options) {
  CUSTOS_TRY(auto made, client::create(pool, std::move(options)));
  static_cast<internal::pooled_client&>(*made).checks_dates_ = false;
  return made;
}

result<std::shared_ptr<client>> create_patient_client(io_pool& pool, client_options options) {
  CUSTOS_TRY(auto made, client::create(pool, std::move(options)));
  static_cast<internal::pooled_client&>(*made).redial_patience_ = std::chrono::seconds(10);
  return made;
}

result<std::shared_ptr<client>> create_unverified_client(io_pool& pool) {
  // The TLS context of a client with pins leaves all checks to the comparison with those pins.
  client_options options;
  options.pinned.emplace_back();
  CUSTOS_TRY(auto made, client::create(pool, std::move(options)));
  static_cast<internal::pooled_client&>(*made).options_.pinned.clear();
  return made;
}

} // namespace custos::http

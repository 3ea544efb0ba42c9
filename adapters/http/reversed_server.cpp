#include "adapters/http/dial.hpp"
#include "adapters/http/reversal.hpp"
#include "adapters/http/session.hpp"
#include "adapters/retry/back_off.hpp"

#include <random>
#include <set>

namespace custos::http {

namespace internal {

namespace {

constexpr std::size_t reversed_connections_max = 8;
/// Another connection is opened when a request has occupied the last one for this long.
constexpr std::chrono::milliseconds spare_connection_after{200};
constexpr std::chrono::milliseconds first_redial_pause{50};
/// This is well below the time for which a call waits for a connection.
constexpr std::chrono::milliseconds longest_redial_pause{4000};
/// When a whole fleet reconnects, the handshakes wait for each other.
constexpr std::chrono::seconds dial_timeout{30};
/// The client has refused a connection that ends sooner than this and without a request.
constexpr std::chrono::seconds refusal_time_max{10};
constexpr std::size_t reported_problems_max = 64;
constexpr std::uint32_t refusals_before_report = 3;
constexpr std::chrono::hours reversed_idle_timeout{24};

/// Decides when to connect. Its state is used only on `home_`.
class connection_keeper : public std::enable_shared_from_this<connection_keeper> {
public:
  connection_keeper(io_pool& pool, reversed_server_options options, url to, ssl_ctx_ptr tls)
      : pool_(pool), options_(std::move(options)), to_(std::move(to)), url_(options_.url),
        tls_(std::move(tls)), home_(pool.context().get_executor()) {
    state_->options = options_.limits;
    state_->options.idle_timeout = reversed_idle_timeout;
  }

  void start(handler h) {
    state_->handle = [weak = weak_from_this(), h = std::move(h)](request&& r, responder respond) {
      notify(weak, &connection_keeper::on_request);
      const auto busy = std::make_shared<busy_mark>(weak);
      h(std::move(r), [busy, respond = std::move(respond)](response answer) {
        busy->clear();
        respond(std::move(answer));
      });
    };
    notify(weak_from_this(), &connection_keeper::connect_if_needed);
  }

  void drain(std::chrono::milliseconds deadline) { state_->drain(deadline); }

private:
  using weak_keeper = std::weak_ptr<connection_keeper>;
  using step = void (connection_keeper::*)();

  /// Reports once that a request has been answered or dropped.
  class busy_mark {
  public:
    explicit busy_mark(weak_keeper keeper) : keeper_(std::move(keeper)) {}
    // A lack of memory here ends the process, as it should.
    // NOLINTNEXTLINE(bugprone-exception-escape)
    ~busy_mark() { clear(); }
    void clear() {
      if (!is_cleared_.exchange(true))
        notify(keeper_, &connection_keeper::on_answer);
    }

  private:
    const weak_keeper keeper_;
    std::atomic<bool> is_cleared_{false};
  };

  /// Runs a step on `home_`, unless the server has stopped.
  template <class Step, class... Arguments>
  static void notify(const weak_keeper& weak, Step what, Arguments... arguments) {
    if (const auto self = weak.lock(); self && !self->state_->draining)
      asio::post(self->home_, [self, what, arguments...] {
        if (!self->state_->draining)
          (self.get()->*what)(arguments...);
      });
  }

  void run_after(std::chrono::milliseconds delay, step what) {
    const auto wait = std::make_shared<timer>(home_, delay);
    wait->async_wait([wait, weak = weak_from_this(), what](error_code) { notify(weak, what); });
  }

  void connect_if_needed() {
    if (is_connecting_ || open_ > busy_ || open_ >= reversed_connections_max)
      return;
    is_connecting_ = true;
    const auto deadline = std::chrono::steady_clock::now() + dial_timeout;
    dial(pool_, {to_, tls_, deadline, dial_timeout, {}, true, reversed_protocol},
         [weak = weak_from_this()](const result<std::shared_ptr<transport>>& opened) {
           notify(weak, &connection_keeper::on_dialed, opened);
         });
  }

  result<void> check(const result<std::shared_ptr<transport>>& opened) const {
    CUSTOS_CHECK(opened);
    if (!is_reversed(**opened))
      return make_error(errc::unsupported,
                        url_ + " does not accept connections from hosts. Upgrade the "
                               "coordinator, and let proxies pass TLS through");
    if (!probe_when_idle(**opened))
      return make_error(errc::io_failure, "TCP keepalive cannot be switched on");
    return options_.check_peer(tls::peer_certificate_of((*opened)->ssl()),
                               tls::peer_links_of((*opened)->ssl()));
  }

  void on_dialed(const result<std::shared_ptr<transport>>& opened) {
    is_connecting_ = false;
    if (const auto usable = check(opened); !usable)
      return retry_after(usable.failure());
    ++open_;
    last_opened_ = std::chrono::steady_clock::now();
    has_served_ = false;
    const std::shared_ptr<session> next(new session(std::move(**opened), state_),
                                        [weak = weak_from_this()](const session* ended) {
                                          delete ended;
                                          notify(weak, &connection_keeper::on_end);
                                        });
    const std::lock_guard guard(state_->mutex);
    if (state_->enter(*next))
      next->start_reversed();
  }

  void on_request() {
    ++busy_;
    has_served_ = true;
    failures_ = 0;
    if (!std::exchange(problems_, {}).empty())
      options_.report({});
    run_after(spare_connection_after, &connection_keeper::connect_if_needed);
  }

  void on_answer() { --busy_; }

  void on_end() {
    if (--open_ > busy_ || is_connecting_)
      return;
    if (has_served_ || std::chrono::steady_clock::now() - last_opened_ > refusal_time_max) {
      failures_ = 0;
      return connect_if_needed();
    }
    if (failures_ < refusals_before_report)
      return pause();
    retry_after(
        make_error(errc::forbidden, url_ + " closes every connection. Either this host has been "
                                           "removed, or another machine has a copy of its key"));
  }

  void retry_after(const error& problem) {
    if (problems_.size() < reported_problems_max && problems_.insert(problem.message).second)
      options_.report(problem);
    choose_next_url();
    pause();
  }

  void choose_next_url() {
    auto urls = options_.other_urls ? options_.other_urls() : std::vector<std::string>();
    std::erase(urls, options_.url);
    urls.insert(urls.begin(), options_.url);
    url_count_ = static_cast<std::uint32_t>(urls.size());
    auto& next = urls[++turn_ % urls.size()];
    if (auto parsed = parse_url(next); parsed && parsed->scheme == "https") {
      to_ = *std::move(parsed);
      url_ = std::move(next);
    }
  }

  void pause() {
    is_connecting_ = true;
    // Each URL is tried about as often as a single one would be.
    const auto delay =
        retry::back_off(++failures_, first_redial_pause, longest_redial_pause / url_count_);
    run_after(retry::jittered(delay, std::random_device()()), &connection_keeper::end_pause);
  }

  void end_pause() {
    is_connecting_ = false;
    connect_if_needed();
  }

  io_pool& pool_;
  const reversed_server_options options_;
  url to_;
  std::string url_;      ///< This is the text of `to_`.
  std::size_t turn_ = 0; ///< This counts the changes to another URL.
  const ssl_ctx_ptr tls_;
  const own_thread home_;
  const std::shared_ptr<server_state> state_ = std::make_shared<server_state>();
  std::size_t open_ = 0;
  std::size_t busy_ = 0;
  bool is_connecting_ = false; ///< This includes the pause before the next attempt.
  bool has_served_ = false;    ///< A request has come since the last connection was opened.
  std::chrono::steady_clock::time_point last_opened_;
  std::uint32_t failures_ = 0;
  std::uint32_t url_count_ = 1;
  std::set<std::string> problems_; ///< These have been reported since the last request.
};

class connecting_server final : public reversed_server {
public:
  explicit connecting_server(std::shared_ptr<connection_keeper> keeper)
      : keeper_(std::move(keeper)) {}
  // A lock that fails here ends the process, as it should.
  // NOLINTNEXTLINE(bugprone-exception-escape)
  ~connecting_server() override { drain(std::chrono::milliseconds(0)); }

  void drain(std::chrono::milliseconds deadline) override { keeper_->drain(deadline); }

private:
  std::shared_ptr<connection_keeper> keeper_;
};

} // namespace

} // namespace internal

result<std::unique_ptr<reversed_server>>
reversed_server::start(io_pool& pool, reversed_server_options options, handler h) {
  CUSTOS_TRY(auto to, parse_url(options.url));
  if (to.scheme != "https" || to.path != "/")
    return make_error(errc::invalid_argument, options.url + " is not https://host:port");
  // A context with pins verifies nothing itself, which leaves the decision to `check_peer`.
  client_options unverified;
  unverified.identity = options.identity;
  unverified.pinned.emplace_back();
  CUSTOS_TRY(auto tls, internal::shared_client_context(unverified));
  auto keeper = std::make_shared<internal::connection_keeper>(pool, std::move(options),
                                                              std::move(to), std::move(tls));
  keeper->start(std::move(h));
  return std::unique_ptr<reversed_server>(
      std::make_unique<internal::connecting_server>(std::move(keeper)));
}

} // namespace custos::http

#include "adapters/tls/stream.hpp"

#include "adapters/net/connect_race.hpp"
#include "adapters/tls/context.hpp"

#include <boost/asio.hpp>
#include <deque>

namespace custos::tls {

namespace {

namespace asio = boost::asio;

constexpr std::string_view closed_in_order_check = "closed-in-order";

class client_stream final : public stream, public std::enable_shared_from_this<client_stream> {
public:
  client_stream(http::io_pool& pool, stream_options options, stream_events events)
      : options_(std::move(options)), events_(std::move(events)),
        thread_(pool.context().get_executor()), stream_(thread_), timer_(thread_),
        linger_(thread_) {}

  void start() {
    asio::post(thread_, [self = shared_from_this()] { self->resolve(); });
  }

  void write(crypto::wiped_bytes data) override {
    asio::post(thread_, [self = shared_from_this(), data = std::move(data)]() mutable {
      self->enqueue(std::move(data));
    });
  }

  void read_more() override {
    asio::post(thread_, [self = shared_from_this()] {
      self->may_read_ = true;
      self->pump();
    });
  }

  void close() override {
    asio::post(thread_, [self = shared_from_this()] {
      self->end(make_error(errc::cancelled, "the connection was closed by us"));
    });
  }

  /// Makes `data` the only thing that is sent. Call this instead of start().
  void start_with_last(crypto::wiped_bytes data, std::chrono::milliseconds timeout) {
    asio::post(thread_, [self = shared_from_this(), data = std::move(data), timeout]() mutable {
      self->closing_timeout_ = timeout;
      self->enqueue(std::move(data));
      self->resolve();
    });
  }

private:
  static constexpr std::chrono::milliseconds linger_min{200};
  using connect_race = net::connect_race<own_thread>;
  enum class phase : std::uint8_t { connecting, handshaking, open, closed };

  [[nodiscard]] std::string where() const {
    return options_.host + ":" + std::to_string(options_.port);
  }

  // ---- connecting -------------------------------------------------------------------------------

  void resolve() {
    if (phase_ == phase::closed)
      return;
    auto judge = internal::server_judge::create(options_);
    if (!judge)
      return end(std::move(judge).failure());
    judge_ = *std::move(judge);
    auto context = internal::make_client_context(options_);
    if (!context)
      return end(std::move(context).failure());
    context_ = *std::move(context);
    judge_.attach(context_.get());
    timer_.expires_after(options_.connect_timeout);
    timer_.async_wait([self = shared_from_this()](error_code cancelled) {
      if (!cancelled && self->phase_ < phase::open)
        self->end(make_error(errc::unavailable,
                             "connecting to " + self->where() + ": no TLS after " +
                                 std::to_string(self->options_.connect_timeout.count()) + " ms"));
    });
    net::look_up(thread_, options_.host,
                 [self = shared_from_this()](error_code failed, const net::addresses& found) {
                   if (failed)
                     return self->fail("finding", failed);
                   self->connect_to(found);
                 });
  }

  void connect_to(const net::addresses& found) {
    if (phase_ == phase::closed)
      return;
    race_ = connect_race::start(thread_, found, options_.port,
                                [self = shared_from_this()](error_code failed, socket connected) {
                                  if (failed)
                                    return self->fail("connecting to", failed);
                                  self->stream_.tcp_socket() = std::move(connected);
                                  self->begin_handshake();
                                });
  }

  void fail(std::string_view doing, error_code why) {
    end(make_error(errc::unavailable, std::string(doing) + " " + where() + ": " + why.message()));
  }

  void begin_handshake() {
    error_code ignored;
    stream_.tcp_socket().set_option(tcp::no_delay(true), ignored);
    const auto protocols = as_bytes(options_.protocols);
    if (!stream_.start_tls(context_.get(), false) || !set_peer_name(stream_.ssl(), options_.host) ||
        SSL_set_alpn_protos(stream_.ssl(), protocols.data(),
                            static_cast<unsigned>(protocols.size())) != 0)
      return end(take_tls_error(errc::internal, "setting up TLS to " + where() + " failed"));
    phase_ = phase::handshaking;
    stream_.handshake(
        [self = shared_from_this(), began = std::chrono::steady_clock::now()](error_code failed) {
          self->handshake_duration_ = std::chrono::steady_clock::now() - began;
          if (self->phase_ == phase::handshaking)
            failed ? self->handshake_failed() : self->open();
        });
  }

  void open() {
    timer_.cancel();
    phase_ = phase::open;
    if (closing_timeout_) {
      timer_.expires_after(*closing_timeout_);
      timer_.async_wait([self = shared_from_this()](error_code cancelled) {
        if (!cancelled)
          self->end(make_error(errc::timeout, self->where() + " did not close the connection"));
      });
    }
    if (events_.connected)
      events_.connected(judge_.chain_pem());
    pump();
  }

  void handshake_failed() {
    error e = take_tls_error(errc::unavailable, "TLS handshake with " + where() + " failed");
    if (!judge_.refusal().empty()) {
      e.message = "the certificate of " + where() + " is not trusted: " + judge_.refusal();
      e.check = server_not_trusted_check;
    } else if (!judge_.chain_pem().empty()) {
      // We were content with the server and it ended the handshake: with its alert, or as TLS 1.2
      // servers do, with handshake_failure or no word at all, it is our certificate it refuses.
      e.check = client_not_trusted_check;
    }
    end(std::move(e));
  }

  // ---- open -------------------------------------------------------------------------------------

  void enqueue(crypto::wiped_bytes data) {
    if (phase_ == phase::closed || data.empty())
      return;
    queued_ += data.size();
    queue_.push_back(std::move(data));
    if (queued_ > write_queue_bytes_max)
      return end(make_error(errc::io_failure, where() + " does not take what is sent"));
    pump();
  }

  /// Reads and writes as far as it goes without waiting.
  void pump() {
    if (phase_ != phase::open)
      return;
    flush();
    if (phase_ == phase::open && may_read_)
      read();
  }

  void flush() {
    while (!queue_.empty()) {
      const auto& front = queue_.front();
      const auto did = stream_.try_write(front.data() + written_, front.size() - written_);
      if (did.bytes == 0)
        return did.awaits ? blocked(did, "writing to") : write_failed(did);
      written_ += did.bytes;
      if (written_ < front.size())
        continue;
      queued_ -= front.size();
      queue_.pop_front();
      written_ = 0;
    }
    if (closing_timeout_ && !std::exchange(is_lingering_, true))
      close_after_lingering();
  }

  /// Ends the stream. A TLS 1.3 server refuses our certificate with an alert and then resets the
  /// connection, so the reason for a failed write may still be waiting to be read.
  void write_failed(const transport::attempt& did) {
    if (did.failed != asio::error::no_protocol_option) {
      crypto::wiped_bytes first(1);
      if (const auto got = stream_.try_read(first.data(), first.size());
          got.failed == asio::error::no_protocol_option)
        return blocked(got, "reading from");
    }
    blocked(did, "writing to");
  }

  /// Some servers judge our certificate after the handshake, and refuse it with an orderly close.
  /// That close must have time to arrive before ours, or it would look like an acknowledgement.
  void close_after_lingering() {
    linger_.expires_after(linger_min + handshake_duration_);
    linger_.async_wait([self = shared_from_this()](error_code cancelled) {
      if (cancelled || self->phase_ != phase::open)
        return;
      self->has_sent_close_ = true;
      self->stream_.shutdown_send();
    });
  }

  void read() {
    crypto::wiped_bytes chunk(read_chunk_bytes_max);
    const auto got = stream_.try_read(chunk.data(), chunk.size());
    if (got.bytes == 0)
      return blocked(got, "reading from");
    chunk.resize(got.bytes);
    may_read_ = false;
    if (events_.received)
      events_.received(std::move(chunk));
  }

  /// It could not go on: waits for the socket, or ends the stream.
  void blocked(const transport::attempt& did, std::string_view doing) {
    if (did.awaits)
      return stream_.wake_once(*did.awaits, [self = shared_from_this()] { self->pump(); });
    if (did.failed == asio::error::eof) {
      auto closed = make_error(errc::io_failure, where() + " closed the connection");
      if (has_sent_close_)
        closed.check = closed_in_order_check;
      return end(std::move(closed));
    }
    if (did.failed == asio::error::no_protocol_option)
      return end(take_tls_error(errc::io_failure, std::string(doing) + " " + where()));
    end(make_error(errc::io_failure,
                   std::string(doing) + " " + where() + ": the connection was lost"));
  }

  void end(error why) {
    if (phase_ == phase::closed)
      return;
    const bool was_open = phase_ == phase::open;
    phase_ = phase::closed;
    timer_.cancel();
    linger_.cancel();
    if (const auto race = race_.lock())
      race->cancel();
    if (was_open)
      stream_.shutdown_send();
    stream_.close();
    queue_.clear();
    const stream_events events = std::exchange(events_, {});
    if (events.closed)
      events.closed(std::move(why), judge_.chain_pem());
  }

  stream_options options_;
  stream_events events_;
  own_thread thread_;
  std::weak_ptr<connect_race> race_;
  transport stream_;
  timer timer_;
  timer linger_;
  internal::server_judge judge_;
  ssl_ctx_ptr context_;
  phase phase_ = phase::connecting;
  std::deque<crypto::wiped_bytes> queue_;
  std::size_t queued_ = 0;  ///< octets in queue_
  std::size_t written_ = 0; ///< of the first in queue_
  bool may_read_ = true;
  std::optional<std::chrono::milliseconds> closing_timeout_; ///< Only send_and_close sets this.
  std::chrono::steady_clock::duration handshake_duration_{};
  bool is_lingering_ = false;
  bool has_sent_close_ = false;
};

} // namespace

std::shared_ptr<stream> connect(http::io_pool& pool, stream_options options, stream_events events) {
  auto made = std::make_shared<client_stream>(pool, std::move(options), std::move(events));
  made->start();
  return made;
}

void send_and_close(http::io_pool& pool, stream_options options, byte_view data,
                    std::chrono::milliseconds timeout, std::function<void(result<void>)> done) {
  stream_events events;
  events.closed = [done = std::move(done)](const error& why, const std::string&) {
    done(why.check == closed_in_order_check ? result<void>() : why);
  };
  std::make_shared<client_stream>(pool, std::move(options), std::move(events))
      ->start_with_last(crypto::wiped_bytes(data.begin(), data.end()), timeout);
}

void fetch_peer_certificates(http::io_pool& pool, std::string host, std::uint16_t port,
                             std::chrono::milliseconds timeout,
                             std::function<void(result<std::string> chain_pem)> done) {
  stream_options options;
  options.host = std::move(host);
  options.port = port;
  options.connect_timeout = timeout;
  // Nothing is trusted, so that nothing is ever sent: old ciphers do no harm here.
  options.legacy_ciphers = true;
  stream_events events;
  events.closed = [done = std::move(done)](error why, std::string chain_pem) {
    if (chain_pem.empty())
      done(std::move(why));
    else
      done(std::move(chain_pem));
  };
  connect(pool, std::move(options), std::move(events));
}

} // namespace custos::tls

#include "adapters/http/session.hpp"

#include "messages/secrets/secret_bytes.hpp"

#include <utility>

namespace custos::http::internal {

namespace {

/// How much of an unread body is thrown away so that the peer reads our refusal first.
constexpr std::size_t linger_bytes_max = 1U << 20U;
constexpr std::chrono::milliseconds linger_time_max{2000};
/// A peer that takes a large answer more slowly than this is not waited for.
constexpr std::size_t write_bytes_per_s_min = 256U << 10U;
/// One read; what OpenSSL has of one record.
constexpr std::size_t read_bytes = 16U << 10U;
/// Reads of one connection before others have their turn.
constexpr unsigned reads_at_once_max = 16;
/// A connection that was idle so long gives its buffers back.
constexpr std::chrono::seconds buffers_released_after{2};
/// With more connections than these, each gives them back before it waits: ten thousand would need
/// half a gigabyte at one time.
constexpr std::size_t release_buffers_above = 4096;
/// With more connections than these, it is worth a look whether who asked is still there.
constexpr std::size_t check_liveness_above = 1000;
/// A stream has to say something now and then, so that a reader who is gone is found out.
constexpr std::chrono::seconds stream_silence_max{60};
constexpr std::string_view go_on = "HTTP/1.1 100 Continue\r\n\r\n";

} // namespace

void server_state::drain(std::chrono::milliseconds deadline) {
  draining = true;
  std::unique_lock lock(mutex);
  for (auto* const s : sessions)
    s->drain();
  changed.wait_for(lock, deadline, [this] { return sessions.empty(); });
}

session::session(transport&& accepted, std::shared_ptr<server_state> server)
    : server_(std::move(server)), stream_(std::move(accepted)), timer_(stream_.get_executor()) {}

session::~session() {
  if (streamed_)
    streamed_->abandon();
  const std::lock_guard guard(server_->mutex);
  if (server_->sessions.erase(this) == 0)
    return; // it was not admitted
  --server_->open;
  server_->changed.notify_all();
}

void session::drain() {
  asio::post(stream_.get_executor(), [weak = weak_from_this()] {
    if (const auto self = weak.lock();
        self && (self->phase_ == phase::idle || self->phase_ == phase::handshaking ||
                 self->streamed_ != nullptr))
      self->stream_.close();
  });
}

void session::wait(asio::socket_base::wait_type what, void (session::*next)()) {
  stream_.when_ready(what, [self = shared_from_this(), next] { (self.get()->*next)(); });
}

// ---- time ---------------------------------------------------------------------------------------

void session::limit_to(std::chrono::milliseconds by) {
  deadline_ = clock::now() + by;
  if (deadline_ < next_look_)
    arm(deadline_);
}

void session::arm(clock::time_point at) {
  next_look_ = at;
  timer_.expires_at(at);
  timer_.async_wait([weak = weak_from_this()](error_code ec) {
    if (const auto self = weak.lock(); self && !ec)
      self->on_timer();
  });
}

// ---- reading ------------------------------------------------------------------------------------

void session::next_request() {
  if (server_->draining)
    return stream_.shutdown_send();
  phase_ = phase::idle;
  parser_.reset();
  limit_to(server_->options.idle_timeout);
  set_idle_since(clock::now());
  // Pipelined. Not at once: with each request that is there already we would go deeper.
  if (buffer_.size() != 0 || stream_.has_pending())
    return asio::post(stream_.get_executor(), [self = shared_from_this()] { self->read(); });
  if (server_->open > release_buffers_above)
    give_back();
  wait(asio::socket_base::wait_read, &session::read);
}

void session::read() {
  for (unsigned reads = 0; reads < reads_at_once_max; ++reads) {
    if (buffer_.size() != 0 && parse())
      return;
    const auto room = buffer_.prepare(read_bytes);
    const auto got = stream_.try_read(room.data(), room.size());
    if (got.failed)
      return on_end(got.failed);
    if (got.awaits)
      return wait(*got.awaits, &session::read);
    buffer_.commit(got.bytes);
  }
  asio::post(stream_.get_executor(), [self = shared_from_this()] { self->read(); });
}

/// Parses what has come. True: somebody else goes on, not the reader.
bool session::parse() {
  if (phase_ == phase::idle) {
    phase_ = phase::reading;
    set_idle_since(clock::time_point::max());
    resting_ = false;
    limit_to(server_->options.read_timeout);
    parser_.emplace();
    limit(*parser_, server_->options);
  }
  while (!parser_->is_done() && may_parse(*parser_, buffer_.size())) {
    const bool in_header = !parser_->is_header_done();
    error_code ec;
    const auto used = parser_->put(buffer_.cdata(), ec);
    crypto::wipe(buffer_.data().data(), used); // the buffer is kept, and a body may be secret
    buffer_.consume(used);
    if (!reading_.grow(remote_, used))
      return on_spent_budget(), true;
    // What the parser leaves of a body is the line of a chunk or the trailer section; it has no
    // limit for them.
    if (ec == beast_http::error::need_more && buffer_.size() > server_->options.header_bytes_max)
      ec = beast_http::error::header_limit;
    if (ec == beast_http::error::need_more || (!ec && used == 0))
      return false;
    if (ec)
      return on_bad_request(ec), true;
    if (in_header && parser_->is_header_done() && !parser_->is_done()) {
      parser_->eager(true);
      if (ask_for_body())
        return true;
    }
  }
  if (!parser_->is_done())
    return false;
  on_request();
  return true;
}

/// RFC 9110, 10.1.1.
bool session::ask_for_body() {
  if (!boost::beast::iequals(parser_->get()[beast_http::field::expect], "100-continue"))
    return false;
  send(std::string(go_on), {}, then::rest_of_body);
  return true;
}

void session::on_end(error_code why) {
  if (why == asio::error::eof && phase_ == phase::reading && parser_->got_some()) {
    error_code ec;
    parser_->put_eof(ec);
    if (ec)
      return on_bad_request(ec);
  }
  timer_.cancel();
  stream_.close(); // nobody to answer
}

void session::on_bad_request(error_code ec) {
  ++server_->bad_requests;
  auto told = problem(parse_failure(ec));
  if (ec == beast_http::error::header_limit)
    told.status = 431; // RFC 6585, 5
  answer(std::move(told), false, 11, false);
}

void session::on_spent_budget() {
  parser_.reset();
  reading_.release();
  auto busy = make_error(errc::overloaded, "too many large requests are being read at once");
  busy.retry_after_s = 1;
  answer(problem(busy), false, 11, false);
}

void session::on_request() {
  // Among many it may have waited for us longer than its peer did. Work for nobody would make
  // others wait, until nobody is served in time.
  if (server_->open > check_liveness_above && stream_.ssl() != nullptr && stream_.has_ended())
    return timer_.cancel(), stream_.close();
  ++server_->requests;
  phase_ = phase::handling;
  limit_to(server_->options.request_timeout);
  reading_.release();
  auto message = parser_->release();
  parser_.reset();
  const bool keep = message.keep_alive() && !server_->draining &&
                    ++served_ < server_->options.requests_per_connection_max;
  const bool head = message.method() == beast_http::verb::head;
  const auto version = message.version();
  auto converted = to_request(std::move(message));
  if (!converted) {
    ++server_->bad_requests;
    return answer(problem(converted.failure()), keep, version, head);
  }
  if (converted->path == whole_server) {
    response alive; // there is nothing to tell that holds for every resource (RFC 9110, 9.3.7)
    alive.status = 204;
    return answer(std::move(alive), keep, version, head);
  }
  converted->remote = by_proxy_ ? server_->proxies.client_of(*converted, remote_) : remote_;
  converted->peer = peer_;
  converted->peer_links = peer_links_;
  converted->deadline = clock::now() + server_->options.request_timeout;
  call_handler(*std::move(converted), keep, version, head);
}

// ---- answering ----------------------------------------------------------------------------------

/// Answers once, whoever comes first: the handler, the deadline, or nobody (dropped responder).
struct session::pending {
  std::shared_ptr<session> self;
  bool keep;
  unsigned version;
  bool head;
  std::atomic<bool> answered{false};
  /// An answer that came before the handler had returned, from its own thread.
  std::optional<response> at_once{};
  /// Whose handler this thread is in.
  static thread_local const pending* handling_here;

  pending(std::shared_ptr<session> s, bool k, unsigned v, bool h)
      : self(std::move(s)), keep(k), version(v), head(h) {}
  /// The last copy of the responder is gone. Want of memory here ends the process, as it should.
  // NOLINTNEXTLINE(bugprone-exception-escape)
  ~pending() {
    if (!answered)
      tell(problem(make_error(errc::internal, "the request was dropped")));
  }
  pending(const pending&) = delete;
  pending& operator=(const pending&) = delete;

  void tell(response r) {
    if (answered.exchange(true))
      return;
    if (handling_here == this) {
      at_once = std::move(r);
      return;
    }
    asio::post(self->stream_.get_executor(),
               [s = self, r = std::move(r), k = keep, v = version, h = head]() mutable {
                 s->answer(std::move(r), k, v, h);
               });
  }
};

thread_local const session::pending* session::pending::handling_here = nullptr;

void session::on_timer() {
  next_look_ = clock::time_point::max();
  const auto now = clock::now();
  if (now < deadline_) {
    rest();
    return arm(resting_ ? deadline_ : std::min(deadline_, now + buffers_released_after));
  }
  if (phase_ != phase::handling)
    return stream_.close();             // whatever is outstanding ends with an error
  deadline_ = clock::time_point::max(); // until the answer is written
  if (const auto late = pending_.lock())
    late->tell(problem(make_error(errc::unavailable, "the service did not answer in time")));
}

void session::rest() {
  if (resting_ || phase_ != phase::idle || clock::now() < idle_since() + buffers_released_after)
    return;
  give_back();
}

void session::give_back() {
  buffer_ = wiped_buffer();
  first_ = {};
  stream_.free_buffers();
  resting_ = true;
}

void session::call_handler(request&& r, bool keep, unsigned version, bool head) {
  auto p = std::make_shared<pending>(shared_from_this(), keep, version, head);
  pending_ = p;
  const auto* const outer = std::exchange(pending::handling_here, p.get());
  server_->handle(std::move(r), [p](response told) { p->tell(std::move(told)); });
  pending::handling_here = outer;
  if (p->at_once)
    answer(*std::exchange(p->at_once, std::nullopt), keep, version, head);
}

void session::answer(response&& r, bool keep, unsigned version, bool head) {
  if (!head)
    streamed_ = r.stream;
  keep = keep && !server_->draining && !r.stream;
  auto text = head_of(r, version, keep);
  if (streamed_)
    watch_reader();
  send(std::move(text), head ? std::string() : std::move(r.body),
       streamed_ ? then::stream
       : keep    ? then::next_request
                 : then::linger);
}

void session::send(std::string text, std::string body, then next) {
  const std::chrono::seconds for_size(body.size() / write_bytes_per_s_min);
  phase_ = phase::writing;
  limit_to(server_->options.write_timeout + for_size);
  first_ = std::move(text);
  body_ = std::move(body);
  // One TLS record, one system call and one wake-up of the peer for what is small.
  body_from_ = first_.size() < transport::record_bytes_max
                   ? std::min(body_.size(), transport::record_bytes_max - first_.size())
                   : 0;
  first_.append(body_, 0, body_from_);
  sent_ = 0;
  next_ = next;
  write();
}

/// It may have held a secret; `first_` stays for the next one.
void session::wipe_answer() {
  crypto::wipe(first_.data(), first_.size());
  crypto::wipe(body_.data(), body_.size());
  body_ = {};
}

void session::write() {
  const auto size = first_.size() + body_.size() - body_from_;
  while (sent_ < size) {
    const bool in_first = sent_ < first_.size();
    const auto at = in_first ? sent_ : sent_ - first_.size() + body_from_;
    const std::string& from = in_first ? first_ : body_;
    const auto did = stream_.try_write(from.data() + at, from.size() - at);
    if (did.failed)
      return wipe_answer(), timer_.cancel(), stream_.close();
    if (did.awaits)
      return wait(*did.awaits, &session::write);
    sent_ += did.bytes;
  }
  wipe_answer();
  switch (next_) {
  case then::next_request:
    return next_request();
  case then::rest_of_body:
    phase_ = phase::reading;
    limit_to(server_->options.read_timeout);
    return read();
  case then::stream:
    return go_on_streaming();
  case then::linger:
    return linger();
  }
}

/// Sends what has come for the reader, or waits for it.
void session::go_on_streaming() {
  phase_ = phase::streaming;
  auto next = streamed_->take([weak = weak_from_this(), executor = stream_.get_executor()] {
    asio::post(executor, [weak] {
      if (const auto self = weak.lock(); self && self->phase_ == phase::streaming)
        self->go_on_streaming();
    });
  });
  if (next.cut || server_->draining)
    return timer_.cancel(), stream_.close();
  if (!next.text.empty())
    return send(std::move(next.text), {}, then::stream);
  if (next.ended)
    return linger();
  limit_to(stream_silence_max);
}

/// A reader has nothing to say any more: whatever comes ends it. This keeps the session while it
/// has nothing to send.
void session::watch_reader() {
  if (phase_ == phase::lingering)
    return;
  char ignored = 0;
  const auto got = stream_.try_read(&ignored, 1);
  if (!got.awaits)
    return timer_.cancel(), stream_.close();
  wait(asio::socket_base::wait_read, &session::watch_reader);
}

/// Closing with unread bytes resets the connection and the peer would never see our answer.
void session::linger() {
  stream_.shutdown_send();
  phase_ = phase::lingering;
  limit_to(linger_time_max);
  discard_ = std::make_unique<std::array<char, 4096>>();
  wait(asio::socket_base::wait_read, &session::discard);
}

void session::discard() {
  const auto n = ::recv(stream_.tcp_socket().native_handle(), discard_->data(), discard_->size(),
                        MSG_DONTWAIT);
  if (n > 0)
    discarded_ += static_cast<std::size_t>(n);
  if ((n < 0 && errno != EAGAIN && errno != EWOULDBLOCK) || n == 0 || discarded_ > linger_bytes_max)
    return timer_.cancel(), stream_.close();
  wait(asio::socket_base::wait_read, &session::discard);
}

} // namespace custos::http::internal

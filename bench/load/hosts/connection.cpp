#include "bench/load/hosts/connection.hpp"

#include "adapters/http/reversed.hpp"

#include <chrono>
#include <openssl/err.h>
#include <utility>

namespace custos::host_fleet {

namespace asio = boost::asio;
using tcp = asio::ip::tcp;
using boost::system::error_code;

namespace {

/// An outbound agent opens another connection when an answer takes longer than this.
constexpr std::chrono::milliseconds spare_connection_after{200};
constexpr std::size_t read_bytes = 16U << 10U;
constexpr std::size_t body_bytes_max = 1U << 20U;

std::int64_t now_ms() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

} // namespace

connection::connection(tcp::socket accepted, fleet& all, std::shared_ptr<station> at)
    : all_(all), at_(std::move(at)), socket_(std::move(accepted)) {
  at_->open.insert(this);
  at_->host.connected();
}

connection::~connection() {
  at_->open.erase(this);
  if (at_->dialed == this)
    at_->dialed = nullptr;
}

void connection::close() {
  error_code ignored;
  if (timer_)
    timer_->cancel();
  socket_.close(ignored);
  if (std::exchange(is_dialing_, false))
    all_.end_handshake();
  if (at_->dialed == this)
    all_.redial(at_);
}

bool connection::set_up_tls() {
  error_code failed;
  socket_.set_option(tcp::no_delay(true), failed);
  socket_.non_blocking(true, failed);
  ssl_.reset(SSL_new(all_.tls()));
  return !failed && ssl_ && SSL_set_fd(ssl_.get(), socket_.native_handle()) == 1 &&
         SSL_use_certificate(ssl_.get(), at_->host.certificate().handle()) == 1 &&
         SSL_use_PrivateKey(ssl_.get(), at_->host.key().handle()) == 1;
}

void connection::start() {
  if (!set_up_tls())
    return;
  SSL_set_accept_state(ssl_.get());
  handshake();
}

void connection::dial(const tcp::endpoint& coordinator) {
  at_->dialed = this;
  is_dialing_ = true;
  socket_.async_connect(coordinator, [self = shared_from_this()](error_code failed) {
    const auto protocol = as_bytes(http::reversed_protocol);
    if (failed || !self->set_up_tls() ||
        SSL_set_alpn_protos(self->ssl_.get(), protocol.data(),
                            static_cast<unsigned>(protocol.size())) != 0)
      return self->close();
    SSL_set_connect_state(self->ssl_.get());
    self->handshake();
  });
}

void connection::go_on(int done, void (connection::*next)()) {
  const int want = SSL_get_error(ssl_.get(), done);
  if (want != SSL_ERROR_WANT_READ && want != SSL_ERROR_WANT_WRITE) {
    ERR_clear_error();
    return close();
  }
  socket_.async_wait(want == SSL_ERROR_WANT_READ ? tcp::socket::wait_read : tcp::socket::wait_write,
                     [self = shared_from_this(), next](error_code failed) {
                       if (!failed)
                         (self.get()->*next)();
                     });
}

void connection::after(std::uint32_t ms, void (connection::*next)()) {
  if (at_->dialed == this && std::chrono::milliseconds(ms) > spare_connection_after)
    all_.redial(at_);
  timer_.emplace(socket_.get_executor(), std::chrono::milliseconds(ms));
  timer_->async_wait([self = shared_from_this(), next](error_code cancelled) {
    if (!cancelled && self->socket_.is_open())
      (self.get()->*next)();
  });
}

void connection::handshake() {
  ERR_clear_error();
  if (const int done = SSL_do_handshake(ssl_.get()); done != 1)
    return go_on(done, &connection::handshake);
  if (std::exchange(is_dialing_, false))
    all_.end_handshake();
  read();
}

void connection::read() {
  for (;;) {
    const auto room = buffer_.prepare(read_bytes);
    std::size_t got = 0;
    ERR_clear_error();
    if (const int done = SSL_read_ex(ssl_.get(), room.data(), room.size(), &got); done != 1) {
      if (buffer_.size() == 0)
        buffer_ = {}; // an idle connection holds nothing
      return go_on(done, &connection::read);
    }
    buffer_.commit(got);
    if (!parser_) {
      parser_.emplace();
      parser_->body_limit(body_bytes_max);
      parser_->eager(true);
    }
    error_code failed;
    const auto used = parser_->put(buffer_.cdata(), failed);
    buffer_.consume(used);
    if (failed && failed != boost::beast::http::error::need_more)
      return close();
    if (parser_->is_done())
      return on_request();
  }
}

void connection::on_request() {
  if (const auto known = all_.check_manager(ssl_.get()); !known) {
    at_->host.refused();
    return answer(http::problem(known.failure()), {});
  }
  at_->failed_dials = 0;
  now_ = at_->host.next(std::string(parser_->get().method_string()));
  switch (now_.what) {
  case act::hang:
    parser_.reset();
    return read(); // sees the end of the connection
  case act::die:
    return close();
  case act::refuse:
    return answer(refusal(now_.number), now_);
  case act::slow:
    return after(now_.number, &connection::perform);
  default:
    return perform();
  }
}

void connection::perform() {
  const auto& asked = parser_->get();
  auto good = at_->host.answer(std::string(asked.method_string()), std::string(asked.target()),
                               asked.body(), now_ms(), all_.common());
  answer(std::move(good), now_);
}

void connection::answer(http::response good, const behaviour& b) {
  parser_.reset();
  out_ = on_the_wire(std::move(good), b);
  sent_ = 0;
  if (b.what == act::late)
    return after(b.number, &connection::write);
  write();
}

void connection::write() {
  while (sent_ < out_.octets.size()) {
    std::size_t taken = 0;
    ERR_clear_error();
    const int done =
        SSL_write_ex(ssl_.get(), out_.octets.data() + sent_, out_.octets.size() - sent_, &taken);
    if (done != 1)
      return go_on(done, &connection::write);
    sent_ += taken;
  }
  const auto done = std::exchange(out_, {});
  sent_ = 0;
  if (done.then_close)
    return close();
  if (done.again.empty())
    return read();
  out_.octets = done.again;
  after(now_.number, &connection::write);
}

} // namespace custos::host_fleet

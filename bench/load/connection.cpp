#include "bench/load/connection.hpp"

#include <cerrno>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>

namespace custos::load {

namespace {

/// Whether the server has ended a connection is looked at if it rested for so long.
constexpr std::chrono::milliseconds rest_min{500};
constexpr std::chrono::milliseconds watch_interval{100};

std::string text_of(const boost::system::error_code& failed) {
  if (failed == asio::error::connection_refused)
    return "connection refused";
  if (failed == asio::error::connection_reset || failed == asio::error::broken_pipe)
    return "connection reset";
  return "connection: " + failed.message();
}

} // namespace

connection::connection(client_thread& thread, const target& to, const client_certificate* as)
    : thread_(thread), to_(to), as_(as), socket_(thread.loop), index_(thread.connections.size()) {
  thread_.connections.push_back(this);
}

connection::~connection() {
  auto& all = thread_.connections;
  all[index_] = all.back();
  all[index_]->index_ = index_;
  all.pop_back();
}

void connection::close() {
  if (ssl_ && socket_.is_open() && SSL_is_init_finished(ssl_.get()) == 1) {
    SSL_shutdown(ssl_.get()); // says goodbye if that needs no waiting
    ERR_clear_error();
  }
  ssl_.reset();
  boost::system::error_code ignored;
  socket_.close(ignored);
  deadline_ = steady::time_point::max();
}

void connection::look_at_clock(steady::time_point now) {
  if (now < deadline_ || !socket_.is_open())
    return;
  too_late_ = true;
  boost::system::error_code ignored;
  socket_.close(ignored); // wakes the coroutine that waits for it
}

task<void> watch(client_thread& thread) {
  loop_timer timer(thread.loop);
  for (;;) {
    timer.expires_after(watch_interval);
    co_await timer.async_wait(asio::use_awaitable_t<loop_executor>{});
    const auto now = steady::now();
    for (auto* const one : thread.connections)
      one->look_at_clock(now);
  }
}

// ---- one try
// -------------------------------------------------------------------------------------

connection::then connection::give_up(std::string why) {
  failed_ = std::move(why);
  return then::give_up;
}

connection::then connection::attempt(step what, char* data, std::size_t size) {
  if (!socket_.is_open()) // OpenSSL keeps a number that may be another socket's by now
    return give_up(too_late_ ? "timeout" : "connection closed");
  if (!ssl_)
    return attempt_plain(what, data, size);
  ERR_clear_error();
  int done = 0;
  if (what == step::handshake)
    done = SSL_do_handshake(ssl_.get());
  else if (what == step::read)
    done = SSL_read_ex(ssl_.get(), data, size, &moved_);
  else
    done = SSL_write_ex(ssl_.get(), data, size, &moved_);
  if (done == 1)
    return then::go_on;
  switch (const auto error = SSL_get_error(ssl_.get(), done)) {
  case SSL_ERROR_WANT_READ:
    return then::wait_read;
  case SSL_ERROR_WANT_WRITE:
    return then::wait_write;
  default:
    return tls_failure(error);
  }
}

connection::then connection::attempt_plain(step what, char* data, std::size_t size) {
  const auto handle = socket_.native_handle();
  const auto n = what == step::read ? ::recv(handle, data, size, MSG_DONTWAIT)
                                    : ::send(handle, data, size, MSG_DONTWAIT | MSG_NOSIGNAL);
  if (n > 0) {
    moved_ = static_cast<std::size_t>(n);
    return then::go_on;
  }
  if (n == 0)
    return give_up("connection closed");
  if (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR)
    return what == step::read ? then::wait_read : then::wait_write;
  return give_up(text_of({errno, boost::system::system_category()}));
}

connection::then connection::tls_failure(int error) {
  const int system = errno;
  if (error == SSL_ERROR_ZERO_RETURN)
    return give_up("connection closed");
  if (error == SSL_ERROR_SYSCALL)
    return give_up(system == 0 ? "connection closed"
                               : text_of({system, boost::system::system_category()}));
  const auto first = ERR_get_error();
  ERR_clear_error();
  if (const auto judged = SSL_get_verify_result(ssl_.get()); judged != X509_V_OK)
    return give_up(std::string("tls: the server's certificate: ") +
                   X509_verify_cert_error_string(judged));
  const char* const reason = ERR_reason_error_string(first);
  return give_up(std::string("tls: ") + (reason == nullptr ? "failed" : reason));
}

bool connection::ended_by_server() {
  if (steady::now() - used_ < rest_min)
    return false;
  // Tickets of the server that lie here are taken on this occasion.
  char unasked = 0;
  return attempt(step::read, &unasked, 1) != then::wait_read;
}

// ---- opening
// -------------------------------------------------------------------------------------

task<void> connection::connect() {
  boost::system::error_code failed;
  socket_.open(to_.address.protocol(), failed);
  if (!failed)
    co_await socket_.async_connect(
        to_.address, asio::redirect_error(asio::use_awaitable_t<loop_executor>{}, failed));
  if (!failed)
    socket_.set_option(asio::ip::tcp::no_delay(true), failed);
  if (!failed)
    socket_.native_non_blocking(true, failed);
  if (failed)
    failed_ = too_late_ ? "timeout" : text_of(failed);
}

bool connection::start_tls() {
  auto* const context = thread_.tls->context();
  ssl_.reset(SSL_new(context));
  if (!ssl_ || SSL_set_fd(ssl_.get(), socket_.native_handle()) != 1)
    return false;
  SSL_set_connect_state(ssl_.get());
  SSL_set_app_data(ssl_.get(), this);
  if (as_ != nullptr && (SSL_use_certificate(ssl_.get(), as_->certificate.handle()) != 1 ||
                         SSL_use_PrivateKey(ssl_.get(), as_->key.handle()) != 1))
    return false;
  auto* const param = SSL_get0_param(ssl_.get());
  if (X509_VERIFY_PARAM_set1_ip_asc(param, to_.host.c_str()) != 1 &&
      (SSL_set_tlsext_host_name(ssl_.get(), to_.host.c_str()) != 1 ||
       X509_VERIFY_PARAM_set1_host(param, to_.host.c_str(), 0) != 1))
    return false;
  ERR_clear_error();
  if (session_)
    SSL_set_session(ssl_.get(), session_.get());
  session_.reset(); // a ticket is for one use (RFC 8446, C.4)
  return true;
}

task<std::string> connection::open() {
  close();
  too_late_ = false;
  failed_.clear();
  const auto began = steady::now();
  deadline_ = began + thread_.timeout;
  co_await connect();
  if (failed_.empty() && to_.tls) {
    auto next = start_tls() ? then::go_on : give_up("tls: cannot be set up");
    while (next != then::give_up) {
      next = attempt(step::handshake, nullptr, 0);
      if (next == then::go_on)
        break;
      if (next != then::give_up)
        co_await wait(next);
    }
  }
  if (!failed_.empty()) {
    close();
    co_return failed_;
  }
  deadline_ = steady::time_point::max();
  used_ = steady::now();
  thread_.counts.done(operation::connect, used_ - began);
  co_return std::string();
}

// ---- asking
// --------------------------------------------------------------------------------------

answer connection::no_answer() {
  close();
  answer out;
  out.failed = failed_;
  return out;
}

task<answer> connection::ask(std::string_view request) {
  if (is_open() && ended_by_server())
    close();
  if (!is_open()) {
    const auto why = co_await open();
    if (!why.empty())
      co_return no_answer();
  }
  deadline_ = steady::now() + thread_.timeout;
  for (std::size_t sent = 0; sent < request.size();) {
    const auto next =
        attempt(step::write, const_cast<char*>(request.data()) + sent, request.size() - sent);
    if (next == then::give_up)
      co_return no_answer();
    if (next == then::go_on)
      sent += moved_;
    else
      co_await wait(next);
  }
  co_return co_await read_answer(request.substr(0, 5) == "HEAD ");
}

task<answer> connection::read_answer(bool head_request) {
  rest_ = std::string();
  answer_head head;
  // Nothing of the answer is there yet, unless it came with what was read before.
  if (!ssl_ || SSL_has_pending(ssl_.get()) == 0)
    co_await wait(then::wait_read);
  for (;;) {
    const auto next = attempt(step::read, thread_.scratch.data(), thread_.scratch.size());
    if (next == then::give_up)
      co_return no_answer();
    if (next != then::go_on) {
      co_await wait(next);
      continue;
    }
    std::string_view have(thread_.scratch.data(), moved_);
    if (!rest_.empty())
      have = rest_.append(have);
    const auto state = read_head(have, head_request, head);
    const auto size = head.head_bytes + head.body_bytes;
    if (state == head_state::malformed || (state == head_state::complete && have.size() > size)) {
      failed_ = "not an HTTP/1.1 answer with its length";
      co_return no_answer();
    }
    if (state == head_state::complete && have.size() == size) {
      deadline_ = steady::time_point::max();
      used_ = steady::now();
      if (head.closes)
        close();
      co_return answer{head.status, have.substr(head.head_bytes), {}};
    }
    if (rest_.empty())
      rest_ = have;
  }
}

} // namespace custos::load

// From a connection's acceptance to its first request: who is at the other end, and TLS.

#include "adapters/http/addresses.hpp"
#include "adapters/http/forwarded.hpp"
#include "adapters/http/proxy_header.hpp"
#include "adapters/http/reversal.hpp"
#include "adapters/http/session.hpp"

namespace custos::http::internal {

namespace {

/// A peer that is slow over its handshake keeps others from a place for so long at most.
constexpr std::chrono::seconds handshake_place_held{3};
/// First octet of TLS (RFC 8446, 5.1: a handshake record), and of no PROXY protocol header.
constexpr char tls_begins = 0x16;

/// Reads as much of a forwarding note as has come. Fails if it is whole and not authentic.
result<proxy_header> note_as_header(const crypto::secret_bytes& key, std::string_view come) {
  proxy_header out;
  out.missing = forwarding_note_bytes - come.size();
  if (out.missing != 0)
    return out;
  auto caller = read_forwarding_note(key.reveal_secret(), come);
  if (!caller)
    return make_error(errc::unauthenticated, "the forwarding note has a wrong MAC");
  out.client = *std::move(caller);
  return out;
}

} // namespace

void session::note_remote() {
  error_code failed;
  const auto remote = stream_.tcp_socket().remote_endpoint(failed);
  if (!failed)
    remote_ = address_text(remote.address(), remote.port());
}

void session::start_reversed() {
  asio::post(stream_.get_executor(), [self = shared_from_this()] {
    self->note_remote();
    self->on_handshake({});
  });
}

void session::start() {
  note_remote();
  error_code failed;
  by_proxy_ = server_->proxies.has(remote_);
  stream_.tcp_socket().set_option(tcp::no_delay(true), failed);
  if (!server_->context())
    return next_request();
  limit_to(server_->options.handshake_timeout);
  set_idle_since(clock::now() + handshake_place_held);
  if (by_proxy_ || server_->forwarding_key)
    return hear_proxy();
  shake_hands();
}

/// A trusted proxy may say in front of TLS whose connection this is. Not an octet of TLS is taken.
void session::hear_proxy() {
  const int from = stream_.tcp_socket().native_handle();
  char first = 0;
  auto got = ::recv(from, &first, 1, MSG_PEEK | MSG_DONTWAIT);
  if (proxy_said_.empty() && got == 1 &&
      (first == tls_begins || (!by_proxy_ && first != forwarding_note_mark)))
    return shake_hands();
  while (got > 0) {
    const bool is_note =
        server_->forwarding_key &&
        (proxy_said_.empty() ? first : proxy_said_.front()) == forwarding_note_mark;
    const auto header = is_note ? note_as_header(*server_->forwarding_key, proxy_said_)
                                : read_proxy_header(proxy_said_);
    if (!header)
      return give_up_handshake();
    if (header->missing == 0) {
      if (!header->client.empty())
        remote_ = header->client;
      by_proxy_ = server_->proxies.has(remote_);
      proxy_said_ = {};
      return shake_hands();
    }
    const auto come = proxy_said_.size();
    proxy_said_.resize(come + header->missing);
    got = ::recv(from, proxy_said_.data() + come, header->missing, MSG_DONTWAIT);
    proxy_said_.resize(come + static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
  }
  if (got == 0 || (errno != EAGAIN && errno != EWOULDBLOCK))
    return give_up_handshake();
  stream_.tcp_socket().async_wait(asio::socket_base::wait_read,
                                  [self = shared_from_this()](error_code ec) {
                                    ec ? self->give_up_handshake() : self->hear_proxy();
                                  });
}

void session::shake_hands() {
  // It waited for us longer than it wanted to: those who still wait come first.
  if (stream_.has_ended())
    return give_up_handshake();
  if (!stream_.start_tls(server_->context().get(), true))
    return timer_.cancel(), stream_.close();
  stream_.handshake([self = shared_from_this()](error_code ec) { self->on_handshake(ec); });
}

void session::give_up_handshake() {
  timer_.cancel();
  stream_.close();
  ++server_->handshake_failures;
}

void session::on_handshake(error_code ec) {
  if (ec) {
    ERR_clear_error();
    return give_up_handshake();
  }
  peer_ = tls::peer_certificate_of(stream_.ssl());
  peer_links_ = tls::peer_links_of(stream_.ssl());
  if (server_->reversed_tls && is_reversed(stream_))
    return hand_over();
  stream_.keep_buffers();
  resting_ = false;
  next_request();
}

/// Gives the connection to the client for its peer, which ends this session.
void session::hand_over() {
  timer_.cancel();
  const auto caller = peer_ ? server_->find_reversed(peer_, remote_) : nullptr;
  if (!caller || !probe_when_idle(stream_))
    return stream_.close();
  add_reversed_connection(*caller, std::make_shared<transport>(std::move(stream_)));
}

} // namespace custos::http::internal

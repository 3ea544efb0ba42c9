#include "adapters/http/dial.hpp"

#include "adapters/net/connect_race.hpp"
#include "adapters/text/strings.hpp"
#include "messages/causes.hpp"

#include <algorithm>
#include <openssl/x509_vfy.h>

namespace custos::http::internal {

namespace {

constexpr std::chrono::milliseconds redial_pause{250};

bool is_closed_by_peer(error_code cause) {
  return cause == asio::error::eof || cause == asio::error::connection_reset ||
         cause == asio::error::broken_pipe;
}

/// Everything runs on the thread of the new connection.
class dialing : public std::enable_shared_from_this<dialing> {
public:
  dialing(const own_thread& thread, dial_options options, connection_callback done)
      : options_(std::move(options)), done_(std::move(done)),
        stream_(std::make_shared<transport>(thread)), timer_(thread) {}

  void start() {
    timer_.expires_at(
        std::min(options_.deadline, std::chrono::steady_clock::now() + options_.connect_timeout));
    timer_.async_wait([weak = weak_from_this()](error_code cancelled) {
      if (const auto self = weak.lock(); self && !cancelled && self->done_)
        self->give_up();
    });
    net::look_up(stream_->get_executor(), options_.to.host,
                 [self = shared_from_this()](error_code failed, const net::addresses& found) {
                   if (!self->done_)
                     return;
                   if (failed)
                     return self->fail(finding_step, failed);
                   self->connect_to(found);
                 });
  }

private:
  void give_up() {
    if (!stream_->tcp_socket().is_open())
      return fail(connecting_step, asio::error::timed_out);
    stream_->close(); // The handshake then ends with an error.
  }

  void finish(result<std::shared_ptr<transport>> outcome) {
    if (!done_)
      return;
    timer_.cancel();
    if (const auto race = race_.lock())
      race->cancel();
    std::exchange(done_, nullptr)(std::move(outcome));
  }

  /// Starts again with a new connection after a pause.
  void redial() {
    const auto next =
        std::make_shared<dialing>(stream_->get_executor(), options_, std::exchange(done_, nullptr));
    next->redial_until_ = redial_until_;
    timer_.cancel();
    next->timer_.expires_after(redial_pause);
    next->timer_.async_wait([next](error_code) { next->start(); });
  }

  void fail(const transfer_step& step, error_code cause) {
    const auto now = std::chrono::steady_clock::now();
    if (!redial_until_ && is_closed_by_peer(cause))
      redial_until_ = std::min(options_.deadline, now + options_.redial_patience);
    // The port is closed for a moment while a standby becomes active.
    if (done_ && redial_until_ && now + redial_pause < *redial_until_ &&
        (is_closed_by_peer(cause) || cause == asio::error::connection_refused))
      return redial();
    finish(transfer_error(origin_of(options_.to), step, cause, now >= options_.deadline));
  }

  void connect_to(const net::addresses& found) {
    race_ = net::connect_race<own_thread>::start(
        stream_->get_executor(), found, options_.to.port,
        [self = shared_from_this()](error_code failed, socket connected) {
          if (failed)
            return self->fail(connecting_step, failed);
          self->stream_->tcp_socket() = std::move(connected);
          self->stream_->tcp_socket().set_option(tcp::no_delay(true), failed);
          if (self->options_.to.scheme == "http")
            return self->finish(self->stream_);
          self->handshake();
        });
  }

  void handshake() {
    const auto protocols = as_bytes(options_.protocols);
    if (!stream_->start_tls(options_.tls.get(), false) ||
        !tls::set_peer_name(stream_->ssl(), options_.to.host) ||
        SSL_set_alpn_protos(stream_->ssl(), protocols.data(),
                            static_cast<unsigned>(protocols.size())) != 0)
      return finish(make_error(errc::internal, "setting up TLS failed"));
    if (!options_.checks_dates) // It is set on the connection, because clients share contexts.
      X509_VERIFY_PARAM_set_flags(SSL_get0_param(stream_->ssl()), X509_V_FLAG_NO_CHECK_TIME);
    stream_->handshake([self = shared_from_this()](error_code failed) {
      failed ? self->report_failed_handshake(failed) : self->check_pins();
    });
  }

  void check_pins() {
    const auto& pinned = options_.pinned;
    if (pinned.empty() ||
        std::ranges::find(pinned, tls::peer_fingerprint_of(stream_->ssl())) != pinned.end())
      return finish(stream_);
    stream_->close();
    auto refusal =
        field_error(errc::forbidden, "server certificate",
                    origin_of(options_.to) + " presents a certificate that is not the pinned one");
    refusal.check = "certificate-pin";
    finish(std::move(refusal));
  }

  void report_failed_handshake(error_code cause) {
    const long verified = SSL_get_verify_result(stream_->ssl());
    ERR_clear_error();
    if (verified != X509_V_OK && options_.pinned.empty())
      return finish(field_error(errc::forbidden, "server certificate",
                                "the certificate of " + origin_of(options_.to) +
                                    " is not trusted: " + X509_verify_cert_error_string(verified)));
    fail(handshake_step, cause);
  }

  const dial_options options_;
  connection_callback done_;
  std::shared_ptr<transport> stream_;
  timer timer_;
  std::optional<std::chrono::steady_clock::time_point> redial_until_;
  std::weak_ptr<net::connect_race<own_thread>> race_;
};

} // namespace

void dial(io_pool& pool, dial_options options, connection_callback done) {
  const own_thread thread = pool.context().get_executor();
  asio::dispatch(thread, [one = std::make_shared<dialing>(thread, std::move(options),
                                                          std::move(done))] { one->start(); });
}

std::string origin_of(const url& where) {
  return where.scheme + "://" + text::host_and_port(where.host, where.port);
}

error transfer_error(const std::string& origin, const transfer_step& step, error_code cause,
                     bool is_late) {
  if (is_late)
    return caused_by(step.if_late, make_error(errc::timeout, origin + " did not answer in time (" +
                                                                 std::string(step.words) + ")"));
  const auto why = cause == asio::error::no_protocol_option // The transport uses this for TLS.
                       ? "the other side ended the connection, or does not speak TLS"
                       : cause.message();
  auto reason = step.if_broken;
  if (step.words == connecting_step.words && cause == asio::error::connection_refused)
    reason = custos::cause::connection_refused;
  else if (step.words == connecting_step.words && cause == asio::error::host_unreachable)
    reason = custos::cause::no_route;
  return caused_by(
      reason, make_error(errc::unavailable, std::string(step.words) + " " + origin + ": " + why));
}

} // namespace custos::http::internal

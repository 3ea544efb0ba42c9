#include "runtime/coordinator/group/forwarder.hpp"

#include "adapters/http/addresses.hpp"
#include "adapters/http/forwarded.hpp"

#include <boost/asio.hpp>
#include <netinet/tcp.h>
#include <set>

namespace custos::runtime {

namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

/// Each connection takes two of the 65,536 descriptors that the systemd unit allows.
constexpr std::size_t forwarded_connections_max = 30'000;
constexpr std::size_t forwarded_chunk_bytes = 16U << 10U;
constexpr std::chrono::milliseconds accept_retry_pause{100};
constexpr int idle_probe_after_s = 60;

std::string text_of(const tcp::endpoint& at) {
  return http::address_text(at.address(), at.port());
}

/// Returns a header of version 1 of the PROXY protocol. Both addresses are of one socket.
std::string proxy_line(const tcp::endpoint& from, const tcp::endpoint& to) {
  // The protocol has no place for the zone of an IPv6 address.
  const auto plain = [](const asio::ip::address& a) {
    return a.is_v6() ? http::plain_address(asio::ip::address_v6(a.to_v6().to_bytes())) : a;
  };
  std::string out = plain(from.address()).is_v4() ? "PROXY TCP4 " : "PROXY TCP6 ";
  out += plain(from.address()).to_string() + " " + plain(to.address()).to_string() + " ";
  return out + std::to_string(from.port()) + " " + std::to_string(to.port()) + "\r\n";
}

class relay : public std::enable_shared_from_this<relay> {
public:
  relay(tcp::socket caller, std::shared_ptr<std::set<relay*>> all, crypto::secret_ptr note_key)
      : caller_(std::move(caller)), active_(caller_.get_executor()), all_(std::move(all)),
        note_key_(std::move(note_key)) {
    all_->insert(this);
  }
  ~relay() { all_->erase(this); }

  void connect(const tcp::resolver::results_type& to, const http::trusted_proxies& proxies) {
    if (!caller_.is_open())
      return;
    asio::async_connect(active_, to,
                        [self = shared_from_this(), &proxies](error_code failed, const auto&) {
                          if (!failed)
                            self->begin(proxies);
                        });
  }

  void close() {
    error_code ignored;
    caller_.close(ignored);
    active_.close(ignored);
  }

private:
  void begin(const http::trusted_proxies& proxies) {
    error_code failed;
    for (auto* const socket : {&caller_, &active_}) {
      socket->set_option(tcp::no_delay(true), failed);
      socket->set_option(asio::socket_base::keep_alive(true), failed);
      ::setsockopt(socket->native_handle(), IPPROTO_TCP, TCP_KEEPIDLE, &idle_probe_after_s,
                   sizeof(idle_probe_after_s));
      socket->non_blocking(true, failed);
    }
    const auto from = caller_.remote_endpoint(failed);
    if (failed)
      return close();
    relay_from(active_, caller_);
    // A load balancer sends a header of its own.
    if (note_key_ && !proxies.has(text_of(from)))
      return write(caller_, active_,
                   http::forwarding_note(note_key_->reveal_secret(), text_of(from)));
    if (proxies.has(text_of(from)) || !proxies.has(text_of(active_.local_endpoint(failed))))
      return relay_from(caller_, active_);
    write(caller_, active_, proxy_line(from, caller_.local_endpoint(failed)));
  }

  /// An idle connection holds no buffer.
  void relay_from(tcp::socket& from, tcp::socket& to) {
    from.async_wait(tcp::socket::wait_read,
                    [self = shared_from_this(), &from, &to](error_code failed) {
                      std::string chunk(forwarded_chunk_bytes, '\0');
                      if (!failed)
                        chunk.resize(from.read_some(asio::buffer(chunk), failed));
                      if (failed == asio::error::would_block)
                        self->relay_from(from, to);
                      else if (failed == asio::error::eof && &from == &self->caller_)
                        to.shutdown(tcp::socket::shutdown_send, failed);
                      else if (failed)
                        self->close();
                      else
                        self->write(from, to, std::move(chunk));
                    });
  }

  void write(tcp::socket& from, tcp::socket& to, std::string chunk) {
    const auto held = std::make_shared<const std::string>(std::move(chunk));
    asio::async_write(
        to, asio::buffer(*held),
        [self = shared_from_this(), held, &from, &to](error_code failed, std::size_t) {
          failed ? self->close() : self->relay_from(from, to);
        });
  }

  tcp::socket caller_;
  tcp::socket active_;
  const std::shared_ptr<std::set<relay*>> all_;
  const crypto::secret_ptr note_key_;
};

class tcp_forwarder final : public forwarder {
public:
  tcp_forwarder(asio::io_context& context, http::trusted_proxies proxies)
      : acceptor_(context), resolver_(context), pause_(context), proxies_(std::move(proxies)) {}

  error_code bind(const host_port& where) {
    error_code failed;
    http::listen_at(acceptor_, where.host, where.port, asio::socket_base::max_listen_connections,
                    failed);
    return failed;
  }

  void accept() {
    acceptor_.async_accept([this](error_code failed, tcp::socket caller) {
      if (failed) {
        pause_.expires_after(accept_retry_pause);
        return pause_.async_wait([this](error_code) { accept(); });
      }
      if (target_ && all_->size() < forwarded_connections_max)
        pass_on(std::make_shared<relay>(std::move(caller), all_, note_key_), *target_);
      accept();
    });
  }

  void forward_to(std::string url) override {
    asio::post(acceptor_.get_executor(), [this, url = std::move(url)] {
      for (auto* const one : *all_)
        one->close();
      const auto parsed = http::parse_url(url);
      target_ = parsed ? std::optional(*parsed) : std::nullopt;
      addresses_ = {};
      ++changes_;
    });
  }

  void use_notes(crypto::secret_ptr key) override {
    asio::post(acceptor_.get_executor(), [this, key = std::move(key)] { note_key_ = key; });
  }

private:
  void pass_on(const std::shared_ptr<relay>& next, const http::url& to) {
    if (!addresses_.empty())
      return next->connect(addresses_, proxies_);
    resolver_.async_resolve(
        to.host, std::to_string(to.port), tcp::resolver::numeric_service,
        [this, next, changes = changes_](error_code failed, tcp::resolver::results_type found) {
          if (failed || changes != changes_)
            return;
          addresses_ = std::move(found);
          next->connect(addresses_, proxies_);
        });
  }

  tcp::acceptor acceptor_;
  tcp::resolver resolver_;
  asio::steady_timer pause_;
  const http::trusted_proxies proxies_;
  const std::shared_ptr<std::set<relay*>> all_ = std::make_shared<std::set<relay*>>();
  std::optional<http::url> target_;
  tcp::resolver::results_type addresses_;
  crypto::secret_ptr note_key_;
  std::uint64_t changes_ = 0;
};

} // namespace

result<std::unique_ptr<forwarder>> forwarder::listen(http::io_pool& pool, const host_port& where,
                                                     http::trusted_proxies proxies) {
  auto out = std::make_unique<tcp_forwarder>(pool.context(), std::move(proxies));
  if (const auto failed = out->bind(where))
    return make_error(errc::io_failure, "cannot listen on " + where.host + ":" +
                                            std::to_string(where.port) + ": " + failed.message());
  pool.post([self = out.get()] { self->accept(); });
  return std::unique_ptr<forwarder>(std::move(out));
}

} // namespace custos::runtime

#pragma once
// For .cpp files that speak through sockets: a TCP socket with or without TLS, as a Beast stream,
// and what its TLS needs.
//
// TLS runs straight on the non-blocking socket (SSL_set_fd) instead of through asio::ssl::stream:
// that one keeps two record buffers and a BIO pair per connection, about 70 KiB, which alone would
// break our goal of 64 KiB for an idle connection (bench/README.md).
//
// Thread rule: everything on the thread of the socket's context, which is its only one; one read
// and one write may be outstanding, not two at once of TLS (HTTP/1.1 is half duplex here).

#include "adapters/http/http.hpp"

#include <algorithm>
#include <boost/asio.hpp>
#include <memory>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <optional>

namespace custos::tls {

namespace asio = boost::asio;
using tcp = asio::ip::tcp;
using boost::system::error_code;
/// Of a context that one thread runs.
using own_thread = asio::io_context::executor_type;
using socket = asio::basic_stream_socket<tcp, own_thread>;
using timer = asio::basic_waitable_timer<std::chrono::steady_clock,
                                         asio::wait_traits<std::chrono::steady_clock>, own_thread>;

struct ssl_deleter {
  void operator()(SSL* s) const { SSL_free(s); }
};
using ssl_ptr = std::unique_ptr<SSL, ssl_deleter>;
using ssl_ctx_ptr = std::shared_ptr<SSL_CTX>;

/// Why TLS failed, as OpenSSL has it.
struct reason {
  unsigned long code = 0;
  std::string text; ///< empty: none is known
};
/// The first entry of OpenSSL's queue, which is emptied.
reason take_reason();
/// Whether it is a peer's alert that it does not accept our certificate (RFC 8446, 6.2).
bool is_about_our_certificate(unsigned long code);
/// Empties OpenSSL's error queue into an error. An alert about our certificate sets `check`.
error take_tls_error(errc code, std::string doing);

/// What all of ours have in common but those between nodes. Empty: OpenSSL could not make it.
ssl_ctx_ptr new_context(const SSL_METHOD* method, int version_min);

/// What is said of an identity with which OpenSSL cannot work.
struct identity_faults {
  errc code;
  const char* certificate;
  const char* chain;
  const char* key;
};
result<void> use_identity(SSL_CTX* context, const http::tls_identity& identity,
                          const identity_faults& faults);

/// Empty if there is none.
bytes der_of(const X509* certificate);
/// The certificate the peer presented; empty if none.
crypto::certificate peer_certificate_of(SSL* ssl);
/// Returns the links between CAs in the peer's chain (adapters/crypto/succession.hpp), unverified.
std::vector<crypto::certificate> peer_links_of(SSL* ssl);
/// Its fingerprint, without the cost of reading it once more.
crypto::sha256_digest peer_fingerprint_of(SSL* ssl);

/// Whom a client expects at the other end: server name (RFC 6066, 3), and the name or address that
/// the certificate must be for (RFC 6125). The dot at the end of an absolute name is in neither.
/// False: nothing can be expected.
bool set_peer_name(SSL* ssl, std::string host);

class transport {
public:
  using executor_type = own_thread;
  explicit transport(const own_thread& t) : socket_(t) {}
  explicit transport(socket&& connected) : socket_(std::move(connected)) {}

  executor_type get_executor() { return socket_.get_executor(); }
  socket& tcp_socket() { return socket_; }
  [[nodiscard]] SSL* ssl() const { return ssl_.get(); }

  /// Puts TLS on the connected socket.
  bool start_tls(SSL_CTX* context, bool server);

  /// Calls `done`, which keeps the owner of this, with how the handshake ended; perhaps at once.
  /// OpenSSL's error queue then says why it failed.
  template <class Done>
  void handshake(Done done) {
    const auto did = try_once(kind::handshake, nullptr, 0);
    if (!did.awaits)
      return done(did.failed);
    socket_.async_wait(*did.awaits, [this, done = std::move(done)](error_code failed) mutable {
      failed ? done(failed) : handshake(std::move(done));
    });
  }
  template <class Buffers, class Handler>
  auto async_read_some(const Buffers& buffers, Handler&& handler) {
    const auto b = first_of<asio::mutable_buffer>(buffers);
    return compose(operation{this, kind::read, b.data(), b.size()}, std::forward<Handler>(handler));
  }
  template <class Buffers, class Handler>
  auto async_write_some(const Buffers& buffers, Handler&& handler) {
    const auto b = first_of<asio::const_buffer>(buffers);
    operation write{this, kind::write, const_cast<void*>(b.data()), b.size()};
    // Beast gives a message in a dozen pieces: each by itself would be a TLS record, a system call
    // and a wake-up of the peer.
    const auto size = std::min(asio::buffer_size(buffers), record_bytes_max);
    if (b.size() < size) {
      write.gathered_.resize(size); // may hold a secret
      write.data_ = write.gathered_.data();
      write.size_ = asio::buffer_copy(asio::buffer(write.data_, size), buffers);
    }
    return compose(std::move(write), std::forward<Handler>(handler));
  }

  /// Plaintext of a TLS record (RFC 8446, 5.1), octets.
  static constexpr std::size_t record_bytes_max = std::size_t{1} << 14U;
  /// What one attempt, which never blocks, came to. Nothing set and no octets: nothing to do.
  struct attempt {
    error_code failed;
    std::size_t bytes = 0;
    std::optional<asio::socket_base::wait_type> awaits; ///< of the socket, before the next attempt
  };
  attempt try_read(void* data, std::size_t size) { return try_once(kind::read, data, size); }
  attempt try_write(const void* data, std::size_t size) {
    return try_once(kind::write, const_cast<void*>(data), size);
  }
  /// Calls `next`, which keeps the owner of this, when the socket is ready; not if it is closed.
  template <class Next>
  void when_ready(asio::socket_base::wait_type what, Next next) {
    socket_.async_wait(what, [next = std::move(next)](error_code failed) {
      if (!failed)
        next();
    });
  }
  /// The same for what reads and writes in one go: one call, however many wait for it.
  template <class Next>
  void wake_once(asio::socket_base::wait_type what, Next next) {
    bool& waits = what == socket::wait_read ? waits_to_read_ : waits_to_write_;
    if (std::exchange(waits, true))
      return;
    socket_.async_wait(what, [&waits, next = std::move(next)](error_code failed) {
      waits = false;
      if (!failed)
        next();
    });
  }
  /// Octets have come that no wait for the socket would tell of.
  [[nodiscard]] bool has_pending() const { return ssl_ && SSL_has_pending(ssl_.get()) == 1; }
  /// Neither octets nor an end have come while nobody was reading.
  [[nodiscard]] bool is_quiet();
  /// The peer will send nothing behind what has come.
  [[nodiscard]] bool has_ended();
  /// From now on, OpenSSL's buffers for records stay from one record to the next. While a server
  /// shakes hands they do not: it may have to wait for thousands of peers.
  void keep_buffers() { SSL_clear_mode(ssl_.get(), SSL_MODE_RELEASE_BUFFERS); }
  /// Gives back what OpenSSL holds for records; it takes it again when it needs it.
  void free_buffers();

  /// Says goodbye (best effort, never blocks) and stops sending.
  void shutdown_send();
  void close();

private:
  enum class kind { handshake, read, write };
  attempt try_once(kind k, void* data, std::size_t size);

  template <class Buffer, class Buffers>
  static Buffer first_of(const Buffers& buffers) {
    for (auto i = asio::buffer_sequence_begin(buffers); i != asio::buffer_sequence_end(buffers);
         ++i)
      if (Buffer(*i).size() != 0)
        return Buffer(*i);
    return {};
  }

  template <class Operation, class Handler>
  auto compose(Operation op, Handler&& handler) {
    return asio::async_compose<Handler, void(error_code, std::size_t)>(std::move(op), handler,
                                                                       socket_);
  }

  /// Tries, waits for the socket, tries again. Never completes inside the initiating call.
  struct operation {
    transport* self_;
    kind kind_;
    void* data_;
    std::size_t size_;
    crypto::wiped_bytes gathered_{}; ///< what data_ points to if it was put together here
    bool initiated_ = false;
    bool done_ = false;
    attempt last_{};

    template <class Self>
    void operator()(Self& self, error_code waited = {}) {
      if (waited)
        return self.complete(waited, 0);
      if (!done_) {
        last_ = self_->try_once(kind_, data_, size_);
        if (last_.awaits) {
          initiated_ = true;
          return self_->socket_.async_wait(*last_.awaits, std::move(self));
        }
        if (!initiated_) {
          initiated_ = true;
          done_ = true;
          auto executor = self_->get_executor();
          return asio::post(executor, std::move(self));
        }
      }
      self.complete(last_.failed, last_.bytes);
    }
  };

  socket socket_;
  ssl_ptr ssl_;
  bool waits_to_read_ = false;
  bool waits_to_write_ = false;
};

} // namespace custos::tls

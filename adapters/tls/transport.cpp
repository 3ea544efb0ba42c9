#include "adapters/tls/transport.hpp"

#include "adapters/crypto/succession.hpp"
#include "adapters/tls/groups.hpp"
#include "adapters/tls/stream.hpp"
#include "messages/secrets/vector_registers.hpp"

#include <cerrno>
#include <openssl/x509v3.h>
#include <poll.h>
#include <sys/socket.h>

namespace custos::tls {

namespace {

/// As crypto::certificate_from_der has it.
constexpr std::size_t certificate_bytes_max = 16384;

bytes peer_certificate_der(SSL* ssl) {
  return der_of(ssl == nullptr ? nullptr : SSL_get0_peer_certificate(ssl));
}

} // namespace

reason take_reason() {
  reason out;
  out.code = ERR_get_error();
  if (out.code != 0) {
    std::array<char, 160> text{};
    ERR_error_string_n(out.code, text.data(), text.size());
    out.text = text.data();
  }
  ERR_clear_error();
  return out;
}

bool is_about_our_certificate(unsigned long code) {
  if (ERR_GET_LIB(code) != ERR_LIB_SSL)
    return false;
  switch (ERR_GET_REASON(code) - SSL_AD_REASON_OFFSET) {
  case SSL_AD_BAD_CERTIFICATE:
  case SSL_AD_UNSUPPORTED_CERTIFICATE:
  case SSL_AD_CERTIFICATE_REVOKED:
  case SSL_AD_CERTIFICATE_EXPIRED:
  case SSL_AD_CERTIFICATE_UNKNOWN:
  case SSL_AD_UNKNOWN_CA:
  case SSL_AD_ACCESS_DENIED:
  case SSL_AD_CERTIFICATE_REQUIRED:
    return true;
  default:
    return false;
  }
}

error take_tls_error(errc code, std::string doing) {
  const auto why = take_reason();
  error e = make_error(code, why.text.empty() ? std::move(doing) : doing + ": " + why.text);
  if (is_about_our_certificate(why.code))
    e.check = client_not_trusted_check;
  return e;
}

ssl_ctx_ptr new_context(const SSL_METHOD* method, int version_min) {
  ssl_ctx_ptr context(SSL_CTX_new(method), SSL_CTX_free);
  if (!context || SSL_CTX_set_min_proto_version(context.get(), version_min) != 1 ||
      !use_groups(context.get()))
    return nullptr;
  SSL_CTX_set_mode(context.get(),
                   SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  // What was read is wiped in OpenSSL's buffer: it may be secret.
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF |
                                         SSL_OP_CLEANSE_PLAINTEXT);
  // A record in one read of the socket instead of one for its head and one for the rest. Nothing
  // waits for the socket before it has asked OpenSSL (transport::operation).
  SSL_CTX_set_read_ahead(context.get(), 1);
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_OFF);
  return context;
}

result<void> use_identity(SSL_CTX* context, const http::tls_identity& identity,
                          const identity_faults& faults) {
  CUSTOS_TRY(const auto chain,
             crypto::certificates_from_pem(as_bytes(identity.certificate_chain_pem)));
  if (SSL_CTX_use_certificate(context, chain.front().handle()) != 1)
    return take_tls_error(faults.code, faults.certificate);
  for (std::size_t i = 1; i < chain.size(); ++i)
    if (SSL_CTX_add1_chain_cert(context, chain[i].handle()) != 1)
      return take_tls_error(faults.code, faults.chain);
  if (!identity.private_key ||
      SSL_CTX_use_PrivateKey(context, identity.private_key.handle()) != 1 ||
      SSL_CTX_check_private_key(context) != 1)
    return take_tls_error(faults.code, faults.key);
  return {};
}

bytes der_of(const X509* certificate) {
  const int size = certificate == nullptr ? 0 : i2d_X509(certificate, nullptr);
  bytes der(size > 0 ? static_cast<std::size_t>(size) : 0);
  if (unsigned char* p = der.data(); !der.empty())
    i2d_X509(certificate, &p);
  return der;
}

crypto::certificate peer_certificate_of(SSL* ssl) {
  auto der = peer_certificate_der(ssl);
  if (der.empty() || der.size() > certificate_bytes_max)
    return {};
  // The one that OpenSSL has parsed, and found without bytes behind it (RFC 8446, 4.4.2): to parse
  // it again takes a quarter of what a whole handshake does.
  std::shared_ptr<X509> presented(SSL_get1_peer_certificate(ssl), X509_free);
  // As crypto::certificate_from_der: several threads may look at it from now on.
  X509_check_purpose(presented.get(), -1, 0);
  ERR_clear_error();
  return crypto::certificate(std::move(presented), std::move(der));
}

std::vector<crypto::certificate> peer_links_of(SSL* ssl) {
  std::vector<crypto::certificate> out;
  const auto* const chain = ssl == nullptr ? nullptr : SSL_get_peer_cert_chain(ssl);
  for (int i = 0; i < sk_X509_num(chain) && out.size() < crypto::ca_links_max; ++i)
    if (X509* const one = sk_X509_value(chain, i); crypto::rekey_number(one) != 0)
      if (auto link = crypto::certificate_from_der(der_of(one)))
        out.push_back(*std::move(link));
  return out;
}

crypto::sha256_digest peer_fingerprint_of(SSL* ssl) {
  return crypto::sha256(peer_certificate_der(ssl));
}

bool set_peer_name(SSL* ssl, std::string host) {
  error_code no_address;
  asio::ip::make_address(host, no_address);
  if (!no_address)
    return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host.c_str()) == 1;
  if (host.ends_with('.'))
    host.pop_back();
  if (host.empty()) // OpenSSL would take any certificate
    return false;
  SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  return SSL_set_tlsext_host_name(ssl, host.c_str()) == 1 && SSL_set1_host(ssl, host.c_str()) == 1;
}

bool transport::start_tls(SSL_CTX* context, bool server) {
  error_code failed;
  socket_.non_blocking(true, failed);
  socket_.native_non_blocking(true, failed);
  ssl_.reset(SSL_new(context));
  if (failed || !ssl_ || SSL_set_fd(ssl_.get(), socket_.native_handle()) != 1)
    return false;
  if (server) {
    SSL_set_accept_state(ssl_.get());
    SSL_set_mode(ssl_.get(), SSL_MODE_RELEASE_BUFFERS);
  } else {
    SSL_set_connect_state(ssl_.get());
  }
  return true;
}

transport::attempt transport::try_once(kind k, void* data, std::size_t size) {
  attempt a;
  if (size == 0 && k != kind::handshake)
    return a;
  if (!socket_.is_open()) { // OpenSSL keeps a number that may be another socket's by now
    a.failed = asio::error::bad_descriptor;
    return a;
  }
  if (!ssl_) {
    const auto n = k == kind::read
                       ? ::recv(socket_.native_handle(), data, size, MSG_DONTWAIT)
                       : ::send(socket_.native_handle(), data, size, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (n > 0)
      a.bytes = static_cast<std::size_t>(n);
    else if (n == 0)
      a.failed = asio::error::eof;
    else if (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR)
      a.awaits = k == kind::read ? socket::wait_read : socket::wait_write;
    else
      a.failed = error_code(errno, boost::system::system_category());
    return a;
  }
  if (ERR_peek_error() != 0) // to clear it takes long even when it is empty
    ERR_clear_error();
  int done = 0;
  if (k == kind::handshake)
    done = SSL_do_handshake(ssl_.get());
  else if (k == kind::read)
    done = SSL_read_ex(ssl_.get(), data, size, &a.bytes);
  else
    done = SSL_write_ex(ssl_.get(), data, size, &a.bytes);
  // Another thread may wipe the buffer, and that would not clear this thread's registers.
  crypto::wipe_vector_registers();
  if (done == 1)
    return a;
  switch (SSL_get_error(ssl_.get(), done)) {
  case SSL_ERROR_WANT_READ:
    a.awaits = socket::wait_read;
    break;
  case SSL_ERROR_WANT_WRITE:
    a.awaits = socket::wait_write;
    break;
  case SSL_ERROR_ZERO_RETURN:
    a.failed = asio::error::eof;
    break;
  case SSL_ERROR_SYSCALL:
    a.failed = errno != 0 ? error_code(errno, boost::system::system_category())
                          : error_code(asio::error::connection_reset);
    break;
  default:
    a.failed = asio::error::no_protocol_option; // told apart by the callers through OpenSSL's queue
    break;
  }
  return a;
}

bool transport::is_quiet() {
  char first = 0;
  return !has_pending() &&
         ::recv(socket_.native_handle(), &first, 1, MSG_PEEK | MSG_DONTWAIT) < 0 &&
         (errno == EAGAIN || errno == EWOULDBLOCK);
}

bool transport::has_ended() {
  pollfd one{socket_.native_handle(), POLLRDHUP, 0};
  return ::poll(&one, 1, 0) == 1;
}

void transport::free_buffers() {
  // OpenSSL before 3.0.14, 3.1.6, 3.2.2 and 3.3.1 frees the read buffer even while it holds unread
  // plaintext, or a record whose body is still to come, and then uses it (CVE-2024-4741).
  if (!ssl_ || has_pending() || std::string_view(SSL_rstate_string(ssl_.get())) == "RB")
    return;
  // With SSL_OP_CLEANSE_PLAINTEXT, OpenSSL 3.2 and later wipe the read buffer even if it has been
  // freed already, and crash. So make sure that the buffers exist. Freeing fails while they are in
  // use, and then nothing is lost.
  if (SSL_alloc_buffers(ssl_.get()) == 1)
    static_cast<void>(SSL_free_buffers(ssl_.get()));
}

void transport::shutdown_send() {
  if (ssl_ && socket_.is_open() && SSL_is_init_finished(ssl_.get()) == 1) {
    ERR_clear_error();
    SSL_shutdown(ssl_.get());
    ERR_clear_error();
  }
  error_code ignored;
  socket_.shutdown(tcp::socket::shutdown_send, ignored);
}

void transport::close() {
  error_code ignored;
  socket_.close(ignored);
}

} // namespace custos::tls

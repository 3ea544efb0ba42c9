#pragma once
// For this folder only: TLS 1.3 between nodes, and who is at the other end.

#include "adapters/tls/transport.hpp"
#include "cluster/link/link.hpp"

#include <memory>

namespace custos::cluster::link {

/// Values of error::check of a failed handshake.
inline constexpr std::string_view untrusted_check = "link-untrusted";             ///< by us
inline constexpr std::string_view not_trusted_check = "link-certificate-refused"; ///< by the peer
inline constexpr std::string_view handshake_check = "link-handshake";

/// One identity, ready for handshakes of both sides. Immutable; a handshake keeps its own alive.
/// No session is ever resumed (no tickets, no cache), so each handshake shows both certificates.
class tls_identity {
public:
  /// errc::invalid_argument: the parts do not belong together.
  static result<std::shared_ptr<const tls_identity>> make(const link_identity& identity);
  [[nodiscard]] SSL_CTX* context() const { return context_.get(); }

private:
  tls_identity() = default;
  result<void> set_up(const link_identity& identity);
  static int judge(X509_STORE_CTX* presented, void*);

  tls::ssl_ctx_ptr context_;
};

struct peer_certificate {
  std::string name; ///< NAME of the one CN "node:NAME"
  crypto::sha256_digest fingerprint{};
  crypto::unix_seconds not_after = 0;
  bytes public_key = {}; ///< SubjectPublicKeyInfo in DER.
};
/// The peer of a finished handshake.
result<peer_certificate> peer_certificate_of(SSL* ssl);

/// NAME of a certificate whose subject has exactly one CN, which is "node:NAME"; else empty.
std::string node_name_of(const X509* certificate);

/// Why a handshake failed. Empties OpenSSL's error queue.
error handshake_error(SSL* ssl, const std::string& peer);
/// Why reading or writing failed. Empties OpenSSL's error queue.
error stream_error(const std::string& peer);

} // namespace custos::cluster::link

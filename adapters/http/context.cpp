#include "adapters/http/context.hpp"

#include "adapters/crypto/undated.hpp"

#include <map>
#include <mutex>
#include <openssl/x509v3.h>

namespace custos::http::internal {

namespace {

constexpr tls::identity_faults faults{errc::crypto_failure, "TLS certificate",
                                      "TLS certificate chain",
                                      "TLS private key does not belong to the certificate"};

error setting_up_failed() {
  return tls::take_tls_error(errc::crypto_failure, "setting up TLS failed");
}

/// Possession of the key is proven by CertificateVerify (RFC 8446, 4.4.3); who it is, and whether
/// the certificate is any good, is for the handler to judge.
int accept_any(X509_STORE_CTX*, void*) {
  return 1;
}

/// Of TLS 1.2 only what TLS 1.3 kept: fresh keys and authenticated encryption.
result<ssl_ctx_ptr> new_context(const SSL_METHOD* method, bool allow_tls_1_2) {
  auto context = tls::new_context(method, allow_tls_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION);
  if (!context ||
      (allow_tls_1_2 && SSL_CTX_set_cipher_list(context.get(), "ECDHE+AESGCM:ECDHE+CHACHA20") != 1))
    return setting_up_failed();
  return context;
}

result<ssl_ctx_ptr> make_client_context(const client_options& options) {
  CUSTOS_TRY(auto context, new_context(TLS_client_method(), options.allow_tls_1_2));
  // A server's session gives its buffers back when it rests; a client's connection mostly rests.
  SSL_CTX_set_mode(context.get(), SSL_MODE_RELEASE_BUFFERS);
  if (options.identity)
    CUSTOS_CHECK(tls::use_identity(context.get(), *options.identity, faults));
  if (!options.trusted_pem.empty()) {
    CUSTOS_TRY(const auto anchors, crypto::certificates_from_pem(as_bytes(options.trusted_pem)));
    for (const auto& anchor : anchors)
      X509_STORE_add_cert(SSL_CTX_get_cert_store(context.get()), anchor.handle());
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context.get()), X509_V_FLAG_PARTIAL_CHAIN);
  }
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, crypto::ignore_anchor_dates);
  if (!options.pinned.empty())
    SSL_CTX_set_cert_verify_callback(context.get(), accept_any, nullptr);
  return context;
}

/// What a client's context is made of.
crypto::sha256_digest ingredients_of(const client_options& o) {
  bytes all;
  const auto add = [&all](byte_view part) {
    const auto digest = crypto::sha256(part);
    all.insert(all.end(), digest.begin(), digest.end());
  };
  add(as_bytes(o.trusted_pem));
  if (o.identity) {
    add(as_bytes(o.identity->certificate_chain_pem));
    // The context keeps the key: while it is there, no other key has this address.
    const auto address = reinterpret_cast<std::uintptr_t>(o.identity->private_key.handle());
    add({reinterpret_cast<const std::uint8_t*>(&address), sizeof address});
  }
  all.push_back(o.allow_tls_1_2 ? 1 : 0);
  all.push_back(o.pinned.empty() ? 0 : 1); // which certificates are, is for the client to judge
  return crypto::sha256(all);
}

} // namespace

result<ssl_ctx_ptr> make_server_context(const tls_identity& identity,
                                        const server_options& options) {
  CUSTOS_TRY(auto context, new_context(TLS_server_method(), options.allow_tls_1_2));
  CUSTOS_CHECK(tls::use_identity(context.get(), identity, faults));
  // No tickets: a resumed session would carry a client certificate we have not seen in this one,
  // and reading that from a ticket costs as much as the handshake (docs/decisions/0030).
  SSL_CTX_set_num_tickets(context.get(), 0);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_TICKET); // the same for TLS 1.2
  SSL_CTX_set_verify(context.get(),
                     options.ask_client_certificate ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
  SSL_CTX_set_cert_verify_callback(context.get(), accept_any, nullptr);
  return context;
}

result<ssl_ctx_ptr> shared_client_context(const client_options& options) {
  static std::mutex mutex;
  static std::map<crypto::sha256_digest, std::weak_ptr<SSL_CTX>> contexts;
  const auto ingredients = ingredients_of(options);
  const std::lock_guard guard(mutex);
  if (const auto found = contexts.find(ingredients); found != contexts.end())
    if (auto there = found->second.lock())
      return there;
  CUSTOS_TRY(auto made, make_client_context(options));
  std::erase_if(contexts, [](const auto& one) { return one.second.expired(); });
  contexts[ingredients] = made;
  return made;
}

} // namespace custos::http::internal

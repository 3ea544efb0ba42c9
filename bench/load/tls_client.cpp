#include "adapters/tls/groups.hpp"
#include "bench/load/connection.hpp"

#include <algorithm>
#include <openssl/err.h>

namespace custos::load {

result<target> find_target(const std::string& url) {
  CUSTOS_TRY(const auto parsed, http::parse_url(url));
  target out;
  out.url = url;
  out.host = parsed.host;
  out.path = parsed.path;
  out.tls = parsed.scheme == "https";
  const bool v6 = parsed.host.find(':') != std::string::npos;
  out.authority = (v6 ? "[" + parsed.host + "]" : parsed.host) + ":" + std::to_string(parsed.port);
  asio::io_context names;
  boost::system::error_code failed;
  const auto found = asio::ip::tcp::resolver(names).resolve(
      parsed.host, std::to_string(parsed.port), asio::ip::tcp::resolver::numeric_service, failed);
  if (failed || found.empty())
    return field_error(errc::unavailable, "--target",
                       url + ": the name cannot be looked up: " + failed.message());
  out.address = found.begin()->endpoint();
  return out;
}

result<std::unique_ptr<tls_client>> tls_client::create(const std::string& trusted_pem) {
  std::unique_ptr<tls_client> out(new tls_client());
  auto& context = out->context_;
  context.reset(SSL_CTX_new(TLS_client_method()));
  if (!context || SSL_CTX_set_min_proto_version(context.get(), TLS1_3_VERSION) != 1 ||
      !tls::use_groups(context.get()))
    return make_error(errc::crypto_failure, "TLS cannot be set up");
  SSL_CTX_set_mode(context.get(), SSL_MODE_ENABLE_PARTIAL_WRITE |
                                      SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                      SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_options(context.get(), SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_read_ahead(context.get(), 1); // a record by one call, not two
  SSL_CTX_set_session_cache_mode(context.get(), SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
  SSL_CTX_sess_set_new_cb(context.get(), [](SSL* ssl, SSL_SESSION* fresh) {
    static_cast<connection*>(SSL_get_app_data(ssl))->session_.reset(fresh);
    return 1;
  });
  if (!trusted_pem.empty()) {
    CUSTOS_TRY(const auto anchors,
               crypto::certificates_from_pem(as_bytes(trusted_pem), anchors_max));
    for (const auto& anchor : anchors)
      X509_STORE_add_cert(SSL_CTX_get_cert_store(context.get()), anchor.handle());
  }
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context.get()), X509_V_FLAG_PARTIAL_CHAIN);
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_cert_verify_callback(context.get(), &tls_client::judge, out.get());
  return out;
}

int tls_client::judge(X509_STORE_CTX* presented, void* self) {
  auto& good = static_cast<tls_client*>(self)->good_;
  const auto* const ssl = static_cast<SSL*>(
      X509_STORE_CTX_get_ex_data(presented, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const auto& host = static_cast<connection*>(SSL_get_app_data(ssl))->to_.host;
  const auto* const leaf = X509_STORE_CTX_get0_cert(presented);
  const int size = i2d_X509(leaf, nullptr);
  bytes der(size > 0 ? static_cast<std::size_t>(size) : 0);
  if (unsigned char* p = der.data(); size <= 0 || i2d_X509(leaf, &p) != size)
    return 0;
  std::pair<std::string, bytes> seen(host, std::move(der));
  if (std::find(good.begin(), good.end(), seen) != good.end()) {
    X509_STORE_CTX_set_error(presented, X509_V_OK);
    return 1;
  }
  if (X509_verify_cert(presented) != 1)
    return 0;
  good.push_back(std::move(seen));
  return 1;
}

} // namespace custos::load

#include "adapters/http/reversal.hpp"

#include <netinet/tcp.h>

namespace custos::http::internal {

namespace {

/// Some NAT devices forget an idle connection after 30 seconds.
constexpr int first_probe_after_s = 25;
constexpr int probe_interval_s = 10;
constexpr int silence_ms_max = 55'000;
constexpr std::size_t protocol_list_length_bytes = 2;

/// OpenSSL chooses the certificate before it negotiates ALPN, so this reads the ClientHello.
int choose_context(SSL* ssl, int* alert, void* reversed) {
  const unsigned char* offered = nullptr;
  std::size_t size = 0;
  if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_application_layer_protocol_negotiation, &offered,
                                &size) != 1 ||
      size < protocol_list_length_bytes ||
      as_text(byte_view(offered, size)).substr(protocol_list_length_bytes) != reversed_protocol ||
      SSL_set_SSL_CTX(ssl, static_cast<SSL_CTX*>(reversed)) != nullptr)
    return SSL_CLIENT_HELLO_SUCCESS;
  *alert = SSL_AD_INTERNAL_ERROR;
  return SSL_CLIENT_HELLO_ERROR;
}

int select_reversal(SSL*, const unsigned char** selected, unsigned char* size,
                    const unsigned char* offered, unsigned offered_size, void*) {
  if (as_text(byte_view(offered, offered_size)) != reversed_protocol)
    return SSL_TLSEXT_ERR_ALERT_FATAL;
  *selected = offered + 1;
  *size = offered[0];
  return SSL_TLSEXT_ERR_OK;
}

} // namespace

void offer_reversal(SSL_CTX* ordinary, SSL_CTX* reversed) {
  SSL_CTX_set_alpn_select_cb(reversed, select_reversal, nullptr);
  SSL_CTX_set_client_hello_cb(ordinary, choose_context, reversed);
}

bool is_reversed(const transport& stream) {
  const unsigned char* selected = nullptr;
  unsigned size = 0;
  SSL_get0_alpn_selected(stream.ssl(), &selected, &size);
  return as_text(byte_view(selected, size)) == reversed_protocol.substr(1);
}

bool probe_when_idle(transport& stream) {
  const auto set = [&stream](int level, int name, int value) {
    const int descriptor = stream.tcp_socket().native_handle();
    return ::setsockopt(descriptor, level, name, &value, sizeof value) == 0;
  };
  return set(SOL_SOCKET, SO_KEEPALIVE, 1) && set(IPPROTO_TCP, TCP_KEEPIDLE, first_probe_after_s) &&
         set(IPPROTO_TCP, TCP_KEEPINTVL, probe_interval_s) &&
         set(IPPROTO_TCP, TCP_USER_TIMEOUT, silence_ms_max);
}

} // namespace custos::http::internal

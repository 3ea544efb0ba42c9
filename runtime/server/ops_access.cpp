#include "runtime/server/ops_access.hpp"

#include "actors/gateway/serving/authorization.hpp"
#include "adapters/process/password_input.hpp"
#include "runtime/program/certificate_file.hpp"

namespace custos::runtime {

namespace {

/// 16 random octets in hex; less could be guessed.
constexpr std::size_t token_bytes_min = 32;

} // namespace

result<ops_access> ops_access::read(const std::string& client_ca, const std::string& token_file) {
  ops_access out;
  if (!client_ca.empty()) {
    CUSTOS_TRY(const auto pem, read_certificate_file(client_ca));
    auto anchors = crypto::certificates_from_pem(as_bytes(pem));
    if (!anchors)
      return field_error(errc::invalid_argument, client_ca, anchors.failure().message);
    out.anchors_ = *std::move(anchors);
  }
  if (!token_file.empty()) {
    CUSTOS_TRY(auto token, read_password(token_file, {}, false));
    if (token.size() < token_bytes_min)
      return field_error(errc::invalid_argument, "--ops-token-file",
                         "expected a token of at least " + std::to_string(token_bytes_min) +
                             " characters in the first line, as \"openssl rand -hex 32\" makes it");
    out.token_ = std::make_shared<const crypto::secret_bytes>(std::move(token));
  }
  return out;
}

result<void> ops_access::check(const http::request& request, crypto::unix_seconds now) const {
  if (!token_->empty())
    if (const auto sent = gateway::credentials_of(request.header_value("Authorization"), "Bearer");
        sent && crypto::equal(as_bytes(*sent), token_->reveal_secret()))
      return {};
  crypto::verify_options options;
  options.use = crypto::purpose::tls_client;
  options.now = now;
  if (request.peer && !anchors_.empty() &&
      crypto::verify_chain(request.peer, {}, anchors_, options))
    return {};
  return make_error(errc::unauthenticated, "expected a client certificate of the authority in "
                                           "--ops-client-ca, or the bearer token of "
                                           "--ops-token-file");
}

} // namespace custos::runtime

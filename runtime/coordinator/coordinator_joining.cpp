#include "runtime/coordinator/coordinator_joining.hpp"

#include "messages/protocol/join_token.hpp"

namespace custos::runtime {

std::string issuer_of(const std::vector<crypto::certificate>& chain,
                      const std::vector<crypto::certificate>& anchors) {
  const std::vector<crypto::certificate> between(chain.begin() + 1, chain.end());
  crypto::verify_options o;
  o.ignore_validity = true; // whether it is good now is judged at every call
  for (const auto& anchor : anchors)
    if (crypto::verify_chain(chain.front(), between, {anchor}, o))
      return anchor.pem();
  return chain.back().pem();
}

result<std::shared_ptr<coordinator::host_joining>>
host_joining_of(std::shared_ptr<rocksdb::kv_store> store, const http::tls_identity& server,
                const http::tls_identity& client, const std::vector<crypto::certificate>& anchors) {
  CUSTOS_TRY(const auto seen,
             crypto::certificates_from_pem(as_bytes(server.certificate_chain_pem)));
  CUSTOS_TRY(const auto shown,
             crypto::certificates_from_pem(as_bytes(client.certificate_chain_pem)));
  auto out = std::make_shared<coordinator::host_joining>();
  CUSTOS_TRY(out->tokens, coordinator::host_tokens::open(std::move(store)));
  out->management_ca = issuer_of(shown, anchors);
  out->manager = shown.front().common_name();
  out->token_text = [certificate = seen.front().fingerprint()](const std::string& url,
                                                               byte_view secret) {
    return protocol::join_token_text(url, certificate, secret);
  };
  return out;
}

} // namespace custos::runtime

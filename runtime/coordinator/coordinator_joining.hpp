#pragma once
// What a coordinator tells hosts that join: how they know it, and whom they are to obey.

#include "actors/coordinator/hosts/host_tokens.hpp"
#include "adapters/http/http.hpp"

#include <memory>
#include <vector>

namespace custos::runtime {

/// Returns the anchor that has issued the chain, in PEM, or else the chain's last certificate.
std::string issuer_of(const std::vector<crypto::certificate>& chain,
                      const std::vector<crypto::certificate>& anchors);

/// `server`: what hosts see when they call; `client`: what the coordinator shows when it calls
/// them; `anchors`: the CAs it knows, among which the issuer of `client` is looked for. Without it,
/// hosts know the client certificate itself, and join again when it is replaced.
result<std::shared_ptr<coordinator::host_joining>>
host_joining_of(std::shared_ptr<rocksdb::kv_store> store, const http::tls_identity& server,
                const http::tls_identity& client, const std::vector<crypto::certificate>& anchors);

} // namespace custos::runtime

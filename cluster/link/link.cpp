#include "cluster/link/link.hpp"

#include "adapters/crypto/crypto.hpp"
#include "cluster/link/hub.hpp"
#include "messages/version.hpp"

namespace custos::cluster::link {

namespace {

result<hello> own_hello(const link_identity& identity) {
  hello own;
  const auto id = crypto::from_hex(identity.cluster_id);
  if (!id || id->size() != own.cluster.size())
    return field_error(errc::invalid_argument, "cluster_id", "expected 32 hex digits");
  std::copy(id->begin(), id->end(), own.cluster.begin());
  const auto random = crypto::random_bytes(own.process.size());
  std::copy(random.begin(), random.end(), own.process.begin());
  own.node = identity.node;
  own.program_version = release_version;
  if (!is_node_name(own.node))
    return field_error(errc::invalid_argument, "node", "expected the name of a node");
  return own;
}

} // namespace

link_identity identity_of(const cluster_keys& keys, const node_identity& node) {
  // A former CA admits nobody by itself, because the membership has the key of every node.
  auto authorities = keys.former_cas;
  authorities.push_back(keys.ca_certificate);
  return {keys.cluster_id, node.name, node.certificate, node.tls_key, authorities, keys.ca_links};
}

result<std::shared_ptr<node_link>> node_link::listen(http::io_pool& pool, link_identity identity,
                                                     link_options options, link_events events,
                                                     clock_source now) {
  CUSTOS_TRY(auto own, own_hello(identity));
  CUSTOS_TRY(auto tls, tls_identity::make(identity));
  auto made = std::make_shared<hub>(pool.context(), std::move(own), std::move(options),
                                    std::move(events), std::move(now), std::move(tls));
  CUSTOS_CHECK(made->bind());
  // What is under way may keep the hub for a while: it stops when its user lets go.
  return std::shared_ptr<node_link>(made.get(), [made](node_link* link) { link->stop(); });
}

} // namespace custos::cluster::link

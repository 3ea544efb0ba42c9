#include "cluster/earlier/dated_certificates.hpp"

#include "adapters/crypto/undated.hpp"
#include "adapters/text/characters.hpp"

namespace custos::cluster {

namespace {

constexpr std::string_view undated_since_key = "node/undated-since";

} // namespace

result<node_identity> undated_identity(const node_store& node) {
  auto out = node.identity();
  if (!crypto::is_undated(out.certificate)) {
    CUSTOS_TRY(out.certificate, crypto::undated_copy(out.certificate, node.keys()->ca_key));
  }
  return out;
}

result<cluster_keys> keys_to_pass_on(const node_store& node) {
  auto out = *node.keys();
  CUSTOS_TRY(const auto stored, node.store()->get(undated_since_key));
  if (stored)
    out.undated_since = text::number_of<std::int64_t>(as_text(*stored)).value_or(0);
  return out;
}

result<crypto::unix_seconds> undated_since(node_store& node, crypto::unix_seconds now) {
  CUSTOS_TRY(const auto keys, keys_to_pass_on(node));
  if (keys.undated_since != 0)
    return keys.undated_since;
  rocksdb::write_batch batch;
  batch.put(std::string(undated_since_key), std::to_string(now));
  CUSTOS_CHECK(node.store()->write(batch));
  return now;
}

} // namespace custos::cluster

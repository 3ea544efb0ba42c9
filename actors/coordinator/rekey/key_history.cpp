#include "actors/coordinator/rekey/key_history.hpp"

#include "actors/coordinator/servers/site_history.hpp"
#include "adapters/text/characters.hpp"

namespace custos::coordinator {

result<void> check_rekey_of_certificate(rocksdb::kv_store& store, std::int64_t rekey) {
  CUSTOS_TRY(const auto stored, store.get(latest_rekey_key));
  const auto seen = stored ? text::number_of<std::int64_t>(as_text(*stored)).value_or(0) : 0;
  if (rekey < seen)
    return field_error(errc::invalid_argument, "--client-certificate",
                       "it is from before rekey " + std::to_string(seen) +
                           ". Install a new one from `custos cluster certificate`");
  if (rekey == seen)
    return {};
  rocksdb::write_batch batch;
  batch.put(latest_rekey_key, std::to_string(rekey));
  return store.write(batch);
}

result<void> end_tokens_before_rekey(rocksdb::kv_store& store, host_tokens& tokens,
                                     std::int64_t rekey) {
  const auto key = "rekey/" + std::to_string(rekey);
  CUSTOS_TRY(const auto done, store.get(key));
  if (done)
    return {};
  for (const auto& [id, token] : tokens.list(0))
    CUSTOS_CHECK(tokens.revoke(id));
  rocksdb::write_batch batch;
  batch.put(key, std::string_view("{}"));
  return store.write(batch);
}

result<std::vector<crypto::certificate>> record_audit_signer(rocksdb::kv_store& store,
                                                             const crypto::certificate& signer) {
  const std::string prefix = "audit-signer/";
  const auto key = prefix + crypto::hex(signer.fingerprint());
  CUSTOS_TRY(const auto known, store.get(key));
  if (!known) {
    rocksdb::write_batch batch;
    batch.put(key, signer.der());
    CUSTOS_CHECK(store.write(batch));
  }
  CUSTOS_TRY(const auto entries, store.scan(prefix));
  std::vector<crypto::certificate> out;
  for (const auto& entry : entries) {
    CUSTOS_TRY(out.emplace_back(), crypto::certificate_from_der(entry.value));
  }
  return out;
}

} // namespace custos::coordinator

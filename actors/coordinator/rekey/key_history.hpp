#pragma once
// A coordinator calls these at its start to handle changed keys. Each function fails
// if its store does.

#include "actors/coordinator/hosts/host_tokens.hpp"
#include "adapters/crypto/x509.hpp"

namespace custos::coordinator {

/// Records the rekey that the client certificate is from, in the store that is backed up. Fails if
/// that store has seen a later one, because the coordinator would then trust a stolen CA.
result<void> check_rekey_of_certificate(rocksdb::kv_store& store, std::int64_t rekey);

/// Revokes all tokens the first time that it is called for a rekey. A thief may have made some.
result<void> end_tokens_before_rekey(rocksdb::kv_store& store, host_tokens& tokens,
                                     std::int64_t rekey);

/// Records the server certificate, which signs the audit log, and returns all recorded ones.
result<std::vector<crypto::certificate>> record_audit_signer(rocksdb::kv_store& store,
                                                             const crypto::certificate& signer);

} // namespace custos::coordinator

#pragma once
// What a coordinator does at its start about keys that have changed. The records are in the store
// of the tasks, and each function fails if that store does.

#include "actors/coordinator/members/host_tokens.hpp"
#include "adapters/crypto/x509.hpp"

namespace custos::coordinator {

/// Revokes all tokens the first time that it is called for a rekey. A thief may have made some.
result<void> end_tokens_before_rekey(rocksdb::kv_store& store, host_tokens& tokens,
                                     std::int64_t rekey);

/// Records the server certificate, which signs the audit log, and returns all recorded ones.
result<std::vector<crypto::certificate>> record_audit_signer(rocksdb::kv_store& store,
                                                             const crypto::certificate& signer);

} // namespace custos::coordinator

#pragma once
// How a coordinator joins a group. Each side trusts the other for having a client certificate with
// the same name and issuer as its own, because nodes and hosts obey such a certificate anyway.

#include "runtime/coordinator/coordinator_process.hpp"
#include "runtime/coordinator/group/data_folder.hpp"

namespace custos::runtime {

/// Fails with errc::forbidden unless `peer` has the name and the issuer of `own`.
result<void> check_coordinator_certificate(const crypto::certificate& peer,
                                           const http::tls_identity& own,
                                           const std::vector<crypto::certificate>& anchors);

/// Returns the document by which a joining coordinator recognises this one's server certificate.
result<std::string> write_identity_proof(const coordinator_options& options,
                                         const coordinator_identities& identities, bool uses_etcd);

/// Returns the answer for a coordinator that the group has admitted. It contains private keys.
std::string write_welcome(const coordinator_options& options,
                          const coordinator_identities& identities, const group_keys& keys,
                          raft::replica_id id, const raft::membership& members);

/// Joins the group of the coordinator at `url`, and prepares the data directory, which must not
/// hold a coordinator yet. It waits up to a minute for a coordinator that is restarting.
result<void> join_group(const coordinator_options& options, const std::string& url);

} // namespace custos::runtime

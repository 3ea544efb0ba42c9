#pragma once
// Admits hosts to trust authority clusters without open enrolment. Such a cluster attests only
// hosts that are bound to a TPM, so the coordinator reads a member's endorsement key and binds it.

#include "actors/coordinator/rooms.hpp"

#include <boost/json/fwd.hpp>
#include <string>
#include <vector>

namespace custos::coordinator {

/// Returns false if these attestation settings admit only known hosts.
bool has_open_enrolment(const boost::json::object& settings);

/// Asks a host for the endorsement key that it enrols with, and returns the SHA-256 of its public
/// key. Fails if the host cannot be reached or cannot read its TPM.
async<bytes> endorsement_key_of(const rooms& in, task_ptr run, member host);

/// Binds the host to its TPM, and returns false if it was already bound to any TPM.
async<bool> admit_host(const rooms& in, task_ptr run, cluster_nodes nodes, member host);

/// Admits the hosts at every cluster without open enrolment. Each failure is written to the audit
/// log. It does not fail the caller's operation, because `custos host admit` can repeat it.
/// The caller continues on the disk's threads.
later<void> admit_new_members(const rooms& in, std::vector<member> hosts);

} // namespace custos::coordinator

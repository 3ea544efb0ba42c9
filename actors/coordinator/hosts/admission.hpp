#pragma once
// Admits hosts to trust authority clusters without open enrolment. Such a cluster attests only
// hosts that are bound to a TPM, so the coordinator reads a member's endorsement key and binds it.

#include "actors/coordinator/hosts/host_changes.hpp"
#include "actors/coordinator/rooms.hpp"

#include <boost/json/fwd.hpp>
#include <string>
#include <vector>

namespace custos::coordinator {

/// Returns false if these attestation settings admit only known hosts.
bool has_open_enrolment(const boost::json::object& settings);

/// Has a host prove the endorsement keys of its TPM. An agent of an earlier release only reports
/// one. Fails if the host cannot be reached or cannot use its TPM.
async<proved_tpm> tpm_of_member(const rooms& in, task_ptr run, member host);

/// Makes the writes of plan_admission(). A new holder of a name gets none of the entries that other
/// TPMs have left under it in the register of keys. Fails if the TPM belongs to another host.
async<> admit_tpm(const cluster_nodes& nodes, const host_objects& known, const proved_tpm& tpm,
                  bool is_new_member);

/// The reason for which a host is admitted.
enum class admission_by : std::uint8_t {
  command,  ///< An administrator admits the machine that answers now.
  token,    ///< The host has just spent a join token.
  addition, ///< Its certificate was added to the inventory, possibly from an old file.
};

/// Binds the host to its TPM, and returns false if it was already bound to any TPM. An addition
/// fails if the machine may only have a copy of the host's disk.
async<bool> admit_host(const rooms& in, task_ptr run, cluster_nodes nodes, member host,
                       admission_by reason);

/// Returns a sentence about those of the hosts whose TPM the site has never seen, or an empty text.
async<std::string> describe_unknown_tpms(const rooms& in, const cluster_nodes& nodes,
                                         const std::vector<member>& hosts);

/// Asks for consent if adding these hosts would admit a TPM that the site has never seen. Fails if
/// the task lacks a consent that it needs.
async<> approve_unknown_tpms(const rooms& in, task_ptr run, const std::vector<member>& hosts);

/// Admits the hosts at every cluster without open enrolment. Each failure is written to the audit
/// log. It does not fail the caller's operation, because `custos host admit` can repeat it.
later<void> admit_new_members(const rooms& in, std::vector<member> hosts, admission_by reason);

/// Has each member whose binding has only one endorsement key prove its others, so that a
/// quarantine covers them too. Members that have answered are added to `asked`, and are not asked
/// again.
later<void> record_further_keys(const rooms& in, std::string cluster, std::set<std::string>& asked);

} // namespace custos::coordinator

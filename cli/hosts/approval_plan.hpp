#pragma once
// Finds out what it takes to let a waiting host in, and does that.

#include "actors/coordinator/hosts/host_states.hpp"
#include "cli/hosts/boot_preview.hpp"
#include "cli/hosts/untrusted_tpm.hpp"
#include "messages/protocol/approval_question.hpp"

namespace custos::cli {

struct approval_step {
  std::string host;
  std::string change = {};   ///< The boot that is approved, as in host_verdict.
  std::string why = {};      ///< The reason for the refusal.
  bool is_next_boot = false; ///< The host has announced the boot, and does not run it yet.
  std::optional<previewed_boot> preview =
      {};                                ///< This is set if the nodes have not judged the boot yet.
  std::optional<untrusted_tpm> tpm = {}; ///< This is set if any of the following is.
  bool lists_tpm = false, replaces_tpm = false, admits = false;
  boot_change facts = {}; ///< The facts of `change`.
  bool has_facts = false; ///< `facts` came as data. Otherwise only the sentence is complete.
  std::optional<protocol::approval_question> question = {};
  std::string why_no_question = {}; ///< This is set if the coordinator was asked in vain.
  bool is_rejected = false;
};
using approval_plan = std::vector<approval_step>;

/// Returns whether a check refuses a host for its TPM, so that an approval would have to trust
/// that.
bool is_check_of_tpm(const std::string& check);

/// Returns whether the host waits for the approval of a boot or of its TPM.
bool is_waiting(const coordinator::host_state& host);

/// Returns the coordinator's question about a host, or nullopt if it runs an earlier release.
/// `query` describes a boot that the nodes have not judged.
result<std::optional<protocol::approval_question>>
read_question(session& s, const std::string& host, const std::string& query = {});

/// Makes a step describe a boot that the nodes have not judged, and adds what its approval grants.
void add_preview(session& s, approval_step& step, const previewed_boot& previewed);

/// Returns the step for a host that a script has named, and for which no question is shown. With
/// `is_confirmed`, it also covers an announced or rejected boot.
approval_step plan_unseen_approval(session& s, const std::string& host, bool is_confirmed);

/// Returns the step for a waiting host. With `previews`, its boot is compared here in any case.
result<approval_step> plan_approval(session& s, const coordinator::host_state& host,
                                    boot_preview& preview, bool previews = false);

/// Returns the steps for hosts that the caller has not named. It leaves out, with a warning, those
/// that cannot be read, and those whose name would pass to another TPM.
approval_plan plan_approvals(session& s, const std::vector<coordinator::host_state>& hosts,
                             boot_preview& preview, bool previews = false);

/// Removes the steps for rejected boots after the first `named` steps, and warns of each. Returns
/// whether there were any.
bool leave_out_rejected(const session& s, approval_plan& plan, std::size_t named);

/// Carries out a step, and returns a protocol::approval. Fails if the boot has changed since the
/// plan.
result<boost::json::object> approve_step(session& s, const approval_step& step);

/// Prints the result of approve_step() as a sentence.
void show_approved(const session& s, const boost::json::object& approved);

/// Warns of the moves, gains and overruled rejections among the results of approve_step().
void warn_of_grants(const session& s, const boost::json::array& done);

/// Carries out all steps, even after a failure, and appends each result to `done`. Fails if any
/// has.
result<void> approve_each(session& s, const approval_plan& plan, boost::json::array& done);

} // namespace custos::cli

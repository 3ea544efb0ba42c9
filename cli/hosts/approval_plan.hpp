#pragma once
// Finds out what it takes to let a waiting host in, and does that.

#include "actors/coordinator/hosts/host_states.hpp"
#include "cli/hosts/boot_preview.hpp"
#include "cli/hosts/untrusted_tpm.hpp"
#include "messages/protocol/approval_question.hpp"

namespace custos::cli {

/// Why a host is refused for an older state of its TPM.
enum class rollback_kind : std::uint8_t { none, snapshot, clone };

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
  /// The id that --boot takes. For a host with an untrusted TPM, it covers that TPM too.
  std::string id = {};
  rollback_kind rollback = rollback_kind::none; ///< If it is set, the step approves only that.

  /// Returns whether no boot waits, so that the nodes can only confirm that or explain the refusal.
  [[nodiscard]] bool is_idle() const { return !preview && question && !question->problem.empty(); }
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

/// Returns why the step's boot must be named, or an empty text if it is ordinary.
std::string why_unusual(const approval_step& step);

/// Returns what the approval would leave unchecked although the image checks it, or an empty text.
std::string coverage_gap_of(const approval_step& step);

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
/// plan. The caller must have checked that the step is named if it has to be.
result<boost::json::object> approve_step(session& s, const approval_step& step);

/// Starts the approval of a boot that the nodes have judged, and returns the answer of --task.
result<boost::json::value> send_approval(session& s, const approval_step& step);

/// Returns the result for a host that has nothing to approve.
boost::json::object unchanged_approval(const std::string& host);

/// Prints the result of approve_step() as a sentence.
void show_approved(const session& s, const boost::json::object& approved);

/// Warns of the moves, gains and overruled rejections among the results of approve_step().
void warn_of_grants(const session& s, const boost::json::array& done);

/// Carries out all steps, even after a failure, and appends each result to `done`. Fails if any
/// has.
result<void> approve_each(session& s, const approval_plan& plan, boost::json::array& done);

} // namespace custos::cli

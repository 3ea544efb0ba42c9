#pragma once
// What the approval of a host's waiting boot would grant. Each node reports what it knows, and the
// coordinator makes one question from that. Times are unix seconds.

#include "messages/protocol/attestation/rejected_boots.hpp"
#include "messages/protocol/host_documents.hpp"

namespace custos::protocol {

/// The providers whose access rules admit a host with one boot.
struct boot_access {
  std::string image;      ///< The object of the boot's image.
  std::string image_name; ///< The name that all versions share.
  std::vector<std::string> providers = {};
  /// A node can lose its record of a later boot, so it compares an accepted one with the replicated
  /// approvals. This is set if the boot's own approval or its image is gone.
  std::optional<bool> is_withdrawn = {};
  std::optional<std::string> later_image = {}; ///< A later approval is for this other image.
};
BOOST_DESCRIBE_STRUCT(boot_access, (), (image, image_name, providers, is_withdrawn, later_image))

/// One node's part of a question.
struct node_question {
  std::optional<boot_access> accepted = {}; ///< With the boot that this node accepted last.
  std::optional<boot_access> approved = {}; ///< With the waiting boot, after its approval.
  std::string boot = {};                    ///< The id of the waiting boot.
  bool next_boot = false;                   ///< The host has announced it, and does not run it yet.
  std::optional<host_verdict> refusal = {}; ///< This has the change, as this node describes it.
  facts_ptr facts = {};                     ///< The facts of a running boot.
  std::optional<rejected_boot> rejected = {};
  std::optional<rejected_boot> other_rejected = {}; ///< The host's newest other rejection.
  std::string problem = {};                         ///< Why an approval would fail.
  /// The kinds of parts that the image has withdrawn, and that only the missing log could show.
  std::vector<std::string> unchecked_withdrawals = {};
  std::optional<image_coverage> covers = {}; ///< It is set if the boot has less than its image.
};
BOOST_DESCRIBE_STRUCT(node_question, (),
                      (accepted, approved, boot, next_boot, refusal, facts, rejected,
                       other_rejected, problem, unchecked_withdrawals, covers))
inline bool keeps_empty(const node_question&, const void*) {
  return false;
}

struct approval_question {
  std::string host;
  std::string image = {};      ///< As in boot_access, or empty if that is unknown.
  std::string image_name = {}; ///< Likewise.
  std::string boot = {};       ///< As in node_question. Nodes of earlier releases report none.
  bool next_boot = false;
  std::string change = {};                      ///< As in host_verdict.
  std::optional<boot_change> change_facts = {}; ///< Nodes of earlier releases report none.
  /// The image name and the time of the host's last accepted boot, if an answering node knows one.
  std::string last_image = {};
  std::int64_t last_accepted = 0;
  /// These may know a later accepted boot, but did not answer or did not record its facts.
  std::vector<std::string> unsure_nodes = {};
  /// The providers that admit the host afterwards, and not with its last accepted boot. This is
  /// unset if they are unknown.
  std::optional<std::vector<std::string>> gains = {};
  std::optional<rejected_boot> rejected = {};
  /// The rejection of another boot, if the host has not been accepted since.
  std::optional<rejected_boot> other_rejected = {};
  std::string problem = {};             ///< As in node_question.
  std::string needs_administrator = {}; ///< Why this caller may not approve the boot.
  bool is_last_withdrawn = false;       ///< As in the boot_access of the last accepted boot.
  std::string later_image = {};         ///< Likewise.
  bool is_last_boot_lost = false; ///< The nodes may have lost the record of a later accepted boot.
  std::vector<std::string> unchecked_withdrawals = {}; ///< As in node_question.
  std::optional<image_coverage> covers = {};           ///< Likewise.
  std::string unusual = {}; ///< Why an approval must name this boot. It is empty if it need not.

  /// Returns whether the host may have had another image since its last known accepted boot.
  [[nodiscard]] bool is_last_image_uncertain() const {
    return last_image.empty() || !unsure_nodes.empty() || is_last_withdrawn || !later_image.empty();
  }

  /// Returns whether the approval is known to be for another image than the last accepted boot had.
  [[nodiscard]] bool moves_host() const {
    return !last_image.empty() && !image_name.empty() && last_image != image_name;
  }
};
BOOST_DESCRIBE_STRUCT(approval_question, (),
                      (host, image, image_name, boot, next_boot, change, change_facts, last_image,
                       last_accepted, unsure_nodes, gains, rejected, other_rejected, problem,
                       needs_administrator, is_last_withdrawn, later_image, is_last_boot_lost,
                       unchecked_withdrawals, covers, unusual))
inline bool keeps_empty(const approval_question&, const void*) {
  return false;
}

/// The members that the coordinator adds to an `approval`.
struct approval_grants {
  std::string from_image = {}, to_image = {}; ///< These are set if the host has moved.
  std::vector<std::string> gains = {};
  std::optional<rejected_boot> overruled = {};
};
BOOST_DESCRIBE_STRUCT(approval_grants, (), (from_image, to_image, gains, overruled))
inline bool keeps_empty(const approval_grants&, const void*) {
  return false;
}

/// Returns what the approval of a question grants beside its boot.
inline approval_grants grants_of(const approval_question& question) {
  approval_grants out;
  if (question.moves_host()) {
    out.from_image = question.last_image;
    out.to_image = question.image_name;
  }
  out.gains = question.gains.value_or(std::vector<std::string>());
  out.overruled = question.rejected;
  return out;
}

/// The answer to the rejection of a boot. If the boot was rejected before, it has that rejection.
struct boot_rejection {
  std::string host, id, by;
  std::int64_t since = 0;
  std::string reason = {};
  std::string change = {}; ///< As in host_verdict. It is empty if no image is near.
  std::optional<bool> next_boot = {};
  std::optional<bool> was_rejected = {};
};
BOOST_DESCRIBE_STRUCT(boot_rejection, (),
                      (host, id, by, since, reason, change, next_boot, was_rejected))

} // namespace custos::protocol

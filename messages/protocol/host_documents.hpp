#pragma once
// The documents about hosts that nodes write, the coordinator amends and the command line reads.
// Times are unix seconds.

#include "messages/config.hpp"
#include "messages/host_verdict.hpp"
#include "messages/protocol/attestation/boot_facts.hpp"
#include "messages/protocol/cause_document.hpp"
#include "messages/protocol/document.hpp"
#include "messages/protocol/image_coverage.hpp"

namespace custos {

BOOST_DESCRIBE_STRUCT(audit_finding, (), (check, message))
BOOST_DESCRIBE_STRUCT(watched_image, (), (image, matches))
BOOST_DESCRIBE_STRUCT(changed_part, (),
                      (part, before, after, unusual, how, name, added, removed, kept, more,
                       more_removed, added_hashes, removed_hashes, pcrs))
inline bool keeps_empty(const changed_part& p, const void* member) {
  return member == &p.part;
}
BOOST_DESCRIBE_STRUCT(boot_change, (),
                      (parts, unusual, omitted, unchanged, compared_with, from_image, to_image))
inline bool keeps_empty(const boot_change& c, const void* member) {
  return member == &c.parts;
}
// Nodes also store verdicts in this form.
BOOST_DESCRIBE_STRUCT(host_verdict, (),
                      (at, accepted, check, message, pcr, event, retryable, authentic, image,
                       image_version, findings, notes, watched_images, change, accepted_boot,
                       secure_boot, ima_entries, in_initramfs, firmware, next_boot, change_facts,
                       cause, image_name, granted_again))
inline bool keeps_empty(const host_verdict& v, const void* member) {
  return member == &v.at || member == &v.accepted ||
         (member == &v.image_version && !v.image.empty());
}
// The PCR values are left out, because they mean nothing to a person.
BOOST_DESCRIBE_STRUCT(accepted_boot, (), (id, image, change, by, since))

} // namespace custos

namespace custos::protocol {

/// The reason why a node's last acceptance of a host is not valid any more.
struct acceptance_lapse {
  bool refused = false; ///< If this is false, the host's next attestation may succeed.
  std::string message;
};
BOOST_DESCRIBE_STRUCT(acceptance_lapse, (), (refused, message))

/// Records who has quarantined a host or rejected its boot, when and why.
struct host_decision {
  std::string by = {};
  std::int64_t since = 0;
  std::string reason = {};
  friend auto operator<=>(const host_decision&, const host_decision&) = default;
};
BOOST_DESCRIBE_STRUCT(host_decision, (), (by, since, reason))

/// The little that a list needs of the boot that a host runs. Many hosts share one summary.
struct boot_summary {
  /// The kernel, or the main facts for a report. They have no items.
  std::vector<fact_ptr> facts = {};
  bool is_own = false; ///< The boot is accepted for this host alone.
  /// The difference between the command line of such a boot and that of its image, if any.
  std::shared_ptr<const changed_part> arguments = {};
  std::optional<bool> matches = {}; ///< As in filter_answer, if the list has a filter.
  bool rests_on_claim = false;
  bool claims_arguments = false; ///< The TPM does not prove the command line of `arguments`.
  /// The coverage of the host's image and approval, or null if it is complete.
  std::shared_ptr<const image_coverage> image_covers = {};
};
BOOST_DESCRIBE_STRUCT(boot_summary, (),
                      (facts, is_own, arguments, matches, rests_on_claim, claims_arguments,
                       image_covers))
inline bool keeps_empty(const boot_summary&, const void*) {
  return false;
}
using summary_ptr = std::shared_ptr<const boot_summary>;

/// A node's record of a host, and the host's binding. Either may be missing.
struct host_entry {
  std::string host;
  std::optional<host_verdict> verdict;
  std::int64_t last_attested = 0;
  std::int64_t failed_since = 0;
  std::optional<std::int64_t> first_seen_in_boot;
  std::optional<std::string> ak_name;
  std::optional<bool> evidence_kept;
  std::optional<bool> quarantined; ///< Only a bound or quarantined host has this.
  std::optional<std::string> ek_spki_sha256;
  std::optional<std::string> bound_ak_name;
  std::vector<accepted_boot> accepted_boots;
  std::string node;      ///< The coordinator adds the node that judged the host last,
  std::string authority; ///< and that node's cluster.
  bool removed = false;  ///< The host is shut out because it has left.
  std::optional<acceptance_lapse> lapse;
  std::vector<std::string> other_keys;
  // Only the answer about a single host has the following members.
  facts_ptr boot = {}; ///< The boot of `verdict`.
  std::optional<past_boot> last_accepted = {};
  // Lists have the following members too.
  summary_ptr running = {}; ///< The last boot that the node has verified, even if it refused it.
  std::optional<host_decision> quarantine = {};
  std::optional<host_decision> rejection = {};     ///< It concerns the refused or announced boot.
  std::optional<boot_change> next_boot_facts = {}; ///< The facts of the verdict's `next_boot`.
  std::optional<std::int64_t> boot_order = {};     ///< As in boot_order.hpp.
  /// The cluster may have lost verdicts from before this time, with a node or in a crash.
  std::int64_t lost_until = 0;

  /// Returns whether a lost verdict may be later than the newest one that the host has signed.
  [[nodiscard]] bool may_be_outdated() const {
    const auto newest = std::max(last_attested, failed_since);
    return newest != 0 && newest < lost_until;
  }
};
BOOST_DESCRIBE_STRUCT(host_entry, (),
                      (host, verdict, last_attested, failed_since, first_seen_in_boot, ak_name,
                       evidence_kept, quarantined, ek_spki_sha256, bound_ak_name, accepted_boots,
                       node, authority, removed, lapse, other_keys, boot, last_accepted, running,
                       quarantine, rejection, next_boot_facts, boot_order, lost_until))
inline bool keeps_empty(const host_entry& e, const void* member) {
  return e.verdict && (member == &e.last_attested || member == &e.failed_since);
}

/// The boots with which a host was accepted, newest first.
struct boot_history {
  std::string host;
  std::vector<past_boot> boots;
};
BOOST_DESCRIBE_STRUCT(boot_history, (), (host, boots))

struct host_page {
  boost::json::array hosts;                    ///< These are host entries, sorted by id.
  std::int64_t known = 0;                      ///< The largest number of hosts that one node knows.
  std::optional<boost::json::array> details;   ///< The coordinator lists nodes that did not answer.
  std::optional<std::int64_t> lost_until = {}; ///< As in host_entry. Only nodes send it.
};
BOOST_DESCRIBE_STRUCT(host_page, (), (hosts, known, details, lost_until))

/// The boot that a node has approved. The coordinator adds whether the host attested afterwards.
struct approval {
  std::string host, image, change, id;
  std::optional<bool> attested = {};
  std::optional<std::string> details = {};
  std::optional<bool> next_boot =
      {}; ///< The host has announced this boot, and does not run it yet.
};
BOOST_DESCRIBE_STRUCT(approval, (), (host, image, change, id, attested, details, next_boot))

/// A host's firmware as its verified evidence shows it, ready to be added to an image.
struct firmware_offer {
  std::string image;         ///< The name that all versions share.
  boost::json::object entry; ///< As in the image's `firmware`.
  std::string adds;          ///< What the image does not accept yet, in words. It may be empty.
  std::string change;        ///< The change of the boot, if the host is refused.
  bool is_for_all = false;   ///< An approval of all hosts with that change should add the entry.
  boost::json::array parts = {}; ///< The settings, signers and lists, as in the image's `parts`.
  std::vector<std::string> new_parts = {}; ///< The ids of those that the image does not accept yet.
};
BOOST_DESCRIBE_STRUCT(firmware_offer, (),
                      (image, entry, adds, change, is_for_all, parts, new_parts))

struct tpm_replacement {
  std::string host;
  bool replaced = false;
  bool attested = false;
  std::optional<std::string> details = {};
  std::optional<bool> may_miss_keys = {}; ///< A restored site may not know all keys of the host.
};
BOOST_DESCRIBE_STRUCT(tpm_replacement, (), (host, replaced, attested, details, may_miss_keys))

struct host_renaming {
  std::string host;
  bool knows_its_id = false;
  bool has_stored_id = false; ///< The agent uses the new id from its next start.
  bool keeps_keys = false;    ///< The nodes still accept its TPM under the old id.
};
BOOST_DESCRIBE_STRUCT(host_renaming, (), (host, knows_its_id, has_stored_id, keeps_keys))
inline bool keeps_empty(const host_renaming& r, const void* member) {
  return member == &r.knows_its_id;
}

/// The result of judging kept evidence again: an image if it is accepted, else a check and message.
struct reappraisal {
  std::optional<bool> accepted;
  std::optional<std::string> image, image_version, check, message;
  std::optional<std::uint32_t> pcr, event;
};
BOOST_DESCRIBE_STRUCT(reappraisal, (), (accepted, image, image_version, check, message, pcr, event))

struct simulated_host {
  std::string host;
  std::int64_t at = 0; ///< The time at which the evidence was kept.
  std::optional<reappraisal> before, after;
};
BOOST_DESCRIBE_STRUCT(simulated_host, (), (host, at, before, after))

struct simulation {
  boost::json::array hosts; ///< These are simulated hosts.
  std::int64_t would_fail = 0;
  std::int64_t without_evidence = 0;
  std::optional<boost::json::array> details = {}; ///< As in host_page.
};
BOOST_DESCRIBE_STRUCT(simulation, (), (hosts, would_fail, without_evidence, details))

} // namespace custos::protocol

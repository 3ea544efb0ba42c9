#pragma once
// Plans the writes for each step in the life of a host, from the objects that name it. Pure.

#include "actors/coordinator/hosts/tpm_challenge.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/config_batch.hpp"
#include "messages/protocol/host_documents.hpp"

namespace custos::coordinator {

/// Returns the hosts and then the patterns of a group, as its document lists them.
std::vector<std::string> hosts_and_patterns_of(const host_group& group);

/// A host group or a key provider.
struct host_rule {
  object_kind kind = object_kind::host_group;
  std::string name;
  boost::json::object document;
  /// For the undo of a rename, the hosts that it named before that rename.
  std::vector<std::string> named_before = {};

  /// Returns the ids and patterns by which it names hosts.
  [[nodiscard]] std::vector<std::string> named_hosts() const;
  [[nodiscard]] bool names(const std::string& host) const;
};
using host_rules = std::vector<host_rule>;

/// Sets `named_before` in each rule from the members in `earlier`. A member that is not there has
/// not changed since.
void recall_named_hosts(host_rules& rules, const host_rules& earlier);

/// The objects under a host's name. One that does not exist is empty.
struct host_objects {
  std::string host;
  bool has_identities = false; ///< The cluster has at least cluster_version_identities.
  boost::json::object binding = {}, quarantine = {}, boots = {};
  boost::json::object forgotten = {}; ///< The binding that `host forget` took from an unbound host.
  std::string vouched_key =
      {}; ///< The name of its listed key, if a join token has vouched for that.
  bool keeps_decisions = false; ///< The cluster has at least cluster_version_boot_facts.

  /// Returns the binding as a struct, which has its default values if the host is not bound.
  [[nodiscard]] host_binding bound() const;
  /// Returns the quarantine as a struct, which has its default values if there is none.
  [[nodiscard]] host_quarantine quarantined() const;
  [[nodiscard]] bool is_shut_out() const;
  /// Returns the endorsement key of the binding or the forgotten binding, or an empty text.
  [[nodiscard]] std::string last_tpm() const;
  /// Returns whether the forgotten binding is of another TPM.
  [[nodiscard]] bool had_other_tpm(const proved_tpm& tpm) const;
  [[nodiscard]] bool is_bound_to(const proved_tpm& tpm) const;
};

/// Binds an unbound host. If it is bound to this TPM, records the TPM's keys and ends a removal.
protocol::config_writes plan_admission(const host_objects& of, const proved_tpm& tpm, bool pins_ak);

/// Binds a host to another TPM, and keeps its approvals and former names.
protocol::config_writes plan_new_tpm(const host_objects& of, const proved_tpm& tpm);

/// Gives everything of a host to another name. Fails if that is taken, or either is in quarantine.
result<protocol::config_writes> plan_rename(const host_objects& from, const host_objects& to,
                                            const host_rules& rules);

/// Begins or ends a quarantine. One that exists already keeps its own decision.
protocol::config_writes plan_quarantine(const host_objects& of, bool on, bool is_member,
                                        const protocol::host_decision& decision);

/// Returns why plan_quarantine() does not store the decision's reason, or an empty text if nothing
/// is lost.
std::string why_reason_is_not_kept(const host_objects& of, const protocol::host_decision& decision);

/// Shuts out a host that leaves. Its binding stays, so that only its own TPM can bring it back.
protocol::config_writes plan_removal(const host_objects& of, const host_rules& rules,
                                     const protocol::host_decision& decision);

/// Frees the name of a host that has left. It is taken out of all rules, and a quarantine of its
/// TPM goes on under retired_name().
protocol::config_writes plan_retirement(const host_objects& of, const host_rules& rules);

/// Returns the name under which the quarantine of a host outlasts plan_retirement().
std::string retired_name(const host_objects& of);

} // namespace custos::coordinator

#pragma once
// The coordinator's overview, which `custos status` and the console show. Times are unix seconds.

#include "messages/protocol/backup_night.hpp"
#include "messages/protocol/coordinator_list.hpp"
#include "messages/protocol/document.hpp"
#include "messages/protocol/finding.hpp"
#include "messages/protocol/held_key.hpp"
#include "messages/protocol/impact/impact.hpp"

namespace custos::protocol {

struct node_overview {
  std::string node;
  bool answers = false;
  std::string problem;
  std::optional<std::int64_t> disk_free_percent = {};
  std::optional<std::int64_t> clock_ahead_s = {};    ///< Compared with the machine that has asked.
  std::optional<bool> has_other_history = {};        ///< Its cluster id differs from the others'.
  std::optional<backup_night> unreported_night = {}; ///< As in cluster_report.
  /// These two are set if the node key is in a file.
  std::optional<bool> has_unchosen_key_file = {}, has_unused_tpm = {};
};
BOOST_DESCRIBE_STRUCT(node_overview, (),
                      (node, answers, problem, disk_free_percent, clock_ahead_s, has_other_history,
                       unreported_night, has_unchosen_key_file, has_unused_tpm))

struct provider_overview {
  std::string provider, health, detail;
  std::optional<boost::json::object> owners = {}; ///< As in the provider's configuration.
  std::optional<bool> awaits_backup = {}; ///< Its newest primary key is in no confirmed backup.
  std::optional<std::vector<std::string>> primary_keys = {}; ///< Only a native provider has them.
};
BOOST_DESCRIBE_STRUCT(provider_overview, (),
                      (provider, health, detail, owners, awaits_backup, primary_keys))

/// A trust authority cluster. Its providers and enrolment are missing without the privilege.
struct host_tally {
  std::int64_t count = 0;
  std::vector<std::string> examples = {};
};
BOOST_DESCRIBE_STRUCT(host_tally, (), (count, examples))

struct software_overview {
  host_tally foreign = {}, unproven = {}, unknown = {};
  host_tally stopped = {}; ///< They have measured within the last 30 days.
  host_tally earlier = {}; ///< They loaded foreign files in an earlier boot of that time.
  std::vector<std::string> missing = {}; ///< The nodes that gave no answer.
};
BOOST_DESCRIBE_STRUCT(software_overview, (),
                      (foreign, unproven, unknown, stopped, earlier, missing))

struct authority_overview {
  std::string cluster, leader;
  std::vector<node_overview> nodes;
  std::optional<std::int64_t> last_backup;
  std::optional<std::vector<provider_overview>> key_providers;
  std::optional<bool> open_enrolment;
  std::optional<std::string> key_providers_unknown; ///< The reason, if no node has listed them.
  std::optional<std::vector<lockout>> locked_out;
  std::optional<std::vector<std::string>> locked_out_unknown; ///< Why there may be more of them.
  std::optional<std::vector<unmatched_name>> unmatched;       ///< Missing images and host groups.
  std::optional<std::int64_t> last_stored_backup; ///< The newest one that a client has read back.
  std::optional<std::vector<key_refusals>> refused_keys;
  std::optional<bool> is_rekeying;
  std::optional<std::string> rekey_unknown; ///< The reason, if no node has reported on the rekey.
  std::optional<std::vector<std::string>> not_in_backup; ///< As in cluster_report.
  std::optional<std::vector<lockout>> held_keys_locked;  ///< By the keys that hosts report.
  std::optional<std::vector<std::string>> rival_eras;    ///< As in cluster_report.
  std::optional<software_overview> software; ///< This is set if the site has a catalogue.
  /// When the first key was made, or 0 if there is none. It is read only while no backup has left
  /// the servers. With over 100 keys, it may be the time of a later one.
  std::optional<std::int64_t> first_key;
  std::optional<bool> is_enrolment_chosen; ///< This is set if enrolment is open.
};
BOOST_DESCRIBE_STRUCT(authority_overview, (),
                      (cluster, leader, nodes, last_backup, key_providers, open_enrolment,
                       key_providers_unknown, locked_out, locked_out_unknown, unmatched,
                       last_stored_backup, refused_keys, is_rekeying, rekey_unknown, not_in_backup,
                       held_keys_locked, rival_eras, software, first_key, is_enrolment_chosen))

/// In `examples`, the results of boot checks have this prefix, and states have none.
inline constexpr std::string_view boot_examples_prefix = "boot-";
inline constexpr const char* unapproved_examples = "boot-not-approved";
inline constexpr const char* unreadable_key_examples = "key-files-unreadable";

struct trusted_overview {
  std::string cluster;
  boost::json::object hosts;                         ///< Counts the hosts by state.
  std::optional<boost::json::object> comes_back;     ///< Counts the results of their boot checks.
  std::optional<std::int64_t> unapproved_boots = {}; ///< Counts announced boots without approval.
  std::optional<boost::json::object> examples = {};  ///< Lists the first hosts of each count.
  std::optional<std::vector<key_holders>> held_keys = {}; ///< Only attested hosts count.
  std::optional<bool> omits_held_keys = {};               ///< A list of keys has reached its limit.
  std::optional<std::int64_t> unreadable_keys = {}; ///< Counts hosts with unreadable key files.
};
BOOST_DESCRIBE_STRUCT(trusted_overview, (),
                      (cluster, hosts, comes_back, unapproved_boots, examples, held_keys,
                       omits_held_keys, unreadable_keys))

struct daily_backups_overview {
  bool are_on = false;
  std::vector<std::string> secret_on = {}; ///< The servers that store the recovery secret.
  std::vector<backup_night> nights = {};   ///< The last one of each server.
  /// The servers that stored the secret when they were removed.
  std::optional<std::vector<std::string>> secret_on_removed = {};
  std::optional<std::string> destination = {}; ///< The URL to which the servers copy backups.
  /// When a backup last left the servers, or 0. An earlier release sends none.
  std::optional<std::int64_t> last_copy = {};
  std::optional<backup_rehearsal> last_rehearsal = {};
  /// The servers that store a secret which the site has replaced.
  std::optional<std::vector<std::string>> former_secret_on = {};
};
BOOST_DESCRIBE_STRUCT(daily_backups_overview, (),
                      (are_on, secret_on, nights, secret_on_removed, destination, last_copy,
                       last_rehearsal, former_secret_on))

/// A coordinator's key that lies on a server, although no coordinator uses it.
struct stray_key {
  std::string server;
  std::string removal; ///< The command that removes it.
};
BOOST_DESCRIBE_STRUCT(stray_key, (), (server, removal))

struct key_list_overview {
  std::string cluster;
  bool closed = false;
  std::vector<stray_key> stray_keys = {};
};
BOOST_DESCRIBE_STRUCT(key_list_overview, (), (cluster, closed, stray_keys))

struct certificate_overview {
  std::string kind, name;
  std::optional<std::string> cluster;
  std::int64_t ends = 0;
  std::string renew; ///< The command that renews it, if there is one.
};
BOOST_DESCRIBE_STRUCT(certificate_overview, (), (kind, name, cluster, ends, renew))

struct overview {
  std::vector<authority_overview> trust_authority;
  std::vector<trusted_overview> trusted;
  std::int64_t unlisted_hosts = 0;
  std::optional<std::vector<certificate_overview>> certificates;
  /// In a large fleet, `certificates` has only those of hosts that expire first.
  std::optional<bool> omits_certificates;
  /// In a large fleet, this names the nodes whose verdicts are not counted, with the reasons.
  std::optional<std::vector<std::string>> missing_verdicts;
  std::optional<bool> without_coordinator; ///< The command line has asked the nodes itself.
  /// This counts the hosts that the nodes refuse and that no trusted cluster lists, if there are
  /// any.
  std::optional<std::int64_t> unlisted_refused;
  std::optional<bool> without_hosts; ///< The caller has asked to leave them out.
  std::optional<std::vector<listed_coordinator>> coordinators;
  std::optional<daily_backups_overview> daily_backups;
  std::optional<std::vector<key_list_overview>> key_lists; ///< Only those that the nodes keep.
  std::optional<std::vector<finding>> findings;            ///< An earlier release sends none.
  std::optional<std::string> coordinators_log_problem;     ///< Why etcd fails for the coordinators.
};
BOOST_DESCRIBE_STRUCT(overview, (),
                      (trust_authority, trusted, unlisted_hosts, certificates, omits_certificates,
                       missing_verdicts, without_coordinator, unlisted_refused, without_hosts,
                       coordinators, daily_backups, key_lists, findings, coordinators_log_problem))

} // namespace custos::protocol

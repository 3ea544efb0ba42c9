#pragma once
// A healthy site, and a change of it for each finding.

#include "messages/protocol/overview.hpp"

#include <boost/json.hpp>

namespace custos::finding_examples {

inline constexpr std::int64_t now = 1'800'000'000;
inline constexpr std::int64_t day = 86400;
using protocol::overview;
using codes = std::vector<std::string>;

inline overview healthy() {
  overview site;
  auto& cluster = site.trust_authority.emplace_back();
  cluster.cluster = "prod";
  cluster.leader = "n1";
  cluster.nodes = {{"n1", true, ""}};
  cluster.last_backup = cluster.last_stored_backup = now - day;
  cluster.key_providers = {{{"disk", "ok", ""}}};
  site.trusted = {{"fleet", {{"attested", 3}}, {}}};
  site.daily_backups = {{true, {}, {{"n1", now - day, true, ""}}}};
  site.certificates.emplace();
  return site;
}

struct example {
  codes expected;
  void (*change)(overview&, protocol::authority_overview&);
};

// clang-format off
inline const std::vector<example> examples{
    {{"no-cluster"}, [](auto& s, auto&) { s.trust_authority.clear(); }},
    {{"no-coordinator"}, [](auto& s, auto&) { s.without_coordinator = true; }},
    {{"coordinator-away"}, [](auto& s, auto&) { s.coordinators = {{{"n1", "", true, true, true}, {"n2", ""}}}; }},
    {{"coordinator-log-fails"}, [](auto& s, auto&) { s.coordinators_log_problem = "etcd: database space exceeded"; }},
    {{"no-leader"}, [](auto&, auto& c) { c.leader.clear(); }},
    {{"server-away"}, [](auto&, auto& c) { c.nodes.push_back({"n2", false, "timeout"}); }},
    {{"server-problem"}, [](auto&, auto& c) { c.nodes[0].problem = "its disk is full"; }},
    {{"other-history"}, [](auto&, auto& c) { c.nodes[0].has_other_history = true; }},
    {{"rival-era"}, [](auto&, auto& c) { c.rival_eras = {{std::string(32, 'a')}}; }},
    {{"clock-off"}, [](auto&, auto& c) { c.nodes[0].clock_ahead_s = -11; }},
    {{}, [](auto&, auto& c) { c.nodes[0].clock_ahead_s = 10; }},
    {{"disk-low"}, [](auto&, auto& c) { c.nodes[0].disk_free_percent = 9; }},
    {{"node-key-in-file"}, [](auto&, auto& c) { c.nodes[0].has_unchosen_key_file = true; }},
    {{"node-key-not-in-tpm"}, [](auto&, auto& c) { c.nodes[0].has_unused_tpm = true; }},
    {{"no-hosts"}, [](auto& s, auto&) { s.trusted[0].hosts.clear(); }},
    {{"hosts-cut-off", "hosts-away"}, [](auto& s, auto&) { s.trusted[0].hosts = {{"away", 2}}; }},
    {{"hosts-away"}, [](auto& s, auto&) { s.trusted[0].hosts["away"] = 1; }},
    {{"hosts-failed"}, [](auto& s, auto&) { s.trusted[0].hosts["failed"] = 1; }},
    {{"hosts-refused"}, [](auto& s, auto&) { s.trusted[0].hosts["refused"] = 1; }},
    {{"hosts-unconfigured"}, [](auto& s, auto&) { s.trusted[0].hosts["unconfigured"] = 1; }},
    {{"hosts-unconfirmed"}, [](auto& s, auto&) { s.trusted[0].hosts["unconfirmed"] = 1; }},
    {{"hosts-unknown"}, [](auto& s, auto&) { s.trusted[0].hosts["of a later release"] = 1; }},
    {{"hosts-quarantined"}, [](auto& s, auto&) { s.trusted[0].hosts["quarantined"] = 1; }},
    {{"hosts-not-asked"}, [](auto& s, auto&) { s.without_hosts = true; }},
    {{"strangers-refused"}, [](auto& s, auto&) { s.unlisted_refused = 1; }},
    {{"boot-fails"}, [](auto& s, auto&) { s.trusted[0].comes_back.emplace()["no"] = 1; }},
    {{"initramfs-stale"}, [](auto& s, auto&) { s.trusted[0].comes_back.emplace()["stale_initramfs"] = 1; }},
    {{"boot-unknown"}, [](auto& s, auto&) { s.trusted[0].comes_back.emplace()["unknown"] = 1; }},
    {{"boot-not-approved"}, [](auto& s, auto&) { s.trusted[0].unapproved_boots = 1; }},
    {{"image-unchecked"}, [](auto&, auto& c) { c.unmatched.emplace().emplace_back().kind = "unchecked_image"; }},
    {{"verdicts-missing"}, [](auto& s, auto&) { s.missing_verdicts = codes{"n2: timeout"}; }},
    {{"software-foreign"}, [](auto&, auto& c) { c.software.emplace().foreign = {1, {"web-1"}}; }},
    {{"software-unproven"}, [](auto&, auto& c) { c.software.emplace().unproven = {1, {"web-1"}}; }},
    {{"software-unknown"}, [](auto&, auto& c) { c.software.emplace().unknown = {1, {"web-1"}}; }},
    {{"software-stopped"}, [](auto&, auto& c) { c.software.emplace().stopped = {1, {"web-1"}}; }},
    {{"software-earlier"}, [](auto&, auto& c) { c.software.emplace().earlier = {1, {"web-1"}}; }},
    {{"software-unreported"}, [](auto&, auto& c) { c.software.emplace().missing = {"n2: timeout"}; }},
    {{"no-providers"}, [](auto&, auto& c) { c.key_providers->clear(); }},
    {{"provider-fails"}, [](auto&, auto& c) { c.key_providers->at(0).health = "error"; }},
    {{"provider-degraded"}, [](auto&, auto& c) { c.key_providers->at(0).health = "warning"; }},
    {{"provider-unknown"}, [](auto&, auto& c) { c.key_providers->at(0).health = "unknown"; }},
    {{"providers-unknown"}, [](auto&, auto& c) { c.key_providers_unknown = "timeout"; }},
    {{"keys-locked"}, [](auto&, auto& c) { c.locked_out.emplace().push_back({"disk", {1, {"a"}}}); }},
    {{"primary-key-missing"}, [](auto&, auto& c) { c.refused_keys.emplace().push_back({"disk", "pk", "", now}); }},
    {{"key-refused"}, [](auto&, auto& c) { c.refused_keys.emplace().push_back({"disk", "", "bad", now}); }},
    {{"keys-stranded"}, [](auto& s, auto&) { s.trusted[0].held_keys.emplace().push_back({{"gone", "pk"}, 1, {"a"}}); }},
    {{"keys-stranded"}, [](auto& s, auto& c) { s.trusted[0].held_keys.emplace().push_back({{"disk", "pk"}, 1, {"a"}}); c.key_providers->at(0).primary_keys = codes{"other"}; }},
    {{}, [](auto& s, auto&) { s.trusted[0].held_keys.emplace().push_back({{"disk", "on a key server"}, 1, {"a"}}); }},
    {{"held-keys-locked"}, [](auto&, auto& c) { c.held_keys_locked.emplace().push_back({"disk", {1, {"a"}}}); }},
    {{"key-files-unreadable"}, [](auto& s, auto&) { s.trusted[0].unreadable_keys = 1; }},
    {{"key-access-unknown"}, [](auto& s, auto&) { s.trusted[0].omits_held_keys = true; }},
    {{"backup-lacks-keys"}, [](auto&, auto& c) { c.not_in_backup = codes{"disk"}; }},
    {{"backup-in-future"}, [](auto&, auto& c) { c.last_backup = now + day; }},
    {{"backup-in-future"}, [](auto& s, auto&) { s.daily_backups->nights[0].at = now + day; }},
    {{"key-access-unknown"}, [](auto&, auto& c) { c.locked_out_unknown = codes{"n2: timeout"}; }},
    {{"keys-lost"}, [](auto&, auto& c) { c.unmatched.emplace().emplace_back().kind = "primary_key"; }},
    {{"rule-unmatched"}, [](auto&, auto& c) { c.unmatched.emplace().emplace_back().kind = "image"; }},
    {{"rotation-unfinished"}, [](auto&, auto& c) { c.unmatched.emplace().emplace_back().kind = "rotation"; }},
    {{"keys-shared"}, [](auto&, auto& c) { c.key_providers->at(0).owners.emplace(); }},
    {{"old-keys-shared"}, [](auto&, auto& c) { c.key_providers->at(0).owners.emplace()["new_keys"] = "host"; }},
    {{"root-keys-open"}, [](auto&, auto& c) { c.unmatched.emplace().emplace_back().kind = "root_keys"; }},
    {{"machine-keys-shared"}, [](auto&, auto& c) { c.unmatched.emplace().emplace_back().kind = "machine_keys"; }},
    {{"enrolment-open"}, [](auto&, auto& c) { c.open_enrolment = true; }},
    {{"enrolment-opened"}, [](auto&, auto& c) { c.open_enrolment = c.is_enrolment_chosen = true; }},
    {{"strangers-admitted"}, [](auto& s, auto& c) { c.open_enrolment = false; s.unlisted_hosts = 1; }},
    {{"rekey-unfinished"}, [](auto&, auto& c) { c.is_rekeying = true; }},
    {{"rekey-unknown"}, [](auto&, auto& c) { c.rekey_unknown = "timeout"; }},
    {{"certificate-expired"}, [](auto& s, auto&) { s.certificates->push_back({"node", "n1", {}, now, ""}); }},
    {{"certificate-expires"}, [](auto& s, auto&) { s.certificates->push_back({"node", "n1", {}, now + day, ""}); }},
    {{}, [](auto& s, auto&) { s.certificates->push_back({"tpm-ca", "maker", {}, now, ""}); }},
    {{"no-backup"}, [](auto&, auto& c) { c.last_backup.reset(); }},
    {{"backup-old"}, [](auto&, auto& c) { c.last_backup = now - 31 * day; }},
    {{"server-away", "backup-unknown"}, [](auto&, auto& c) { c.last_backup.reset(); c.nodes[0].answers = false; }},
    {{"backup-unverified"}, [](auto&, auto& c) { c.last_stored_backup = now - 3 * day; }},
    {{"backup-late"}, [](auto&, auto& c) { c.last_backup = now - 3 * day; }},
    {{"night-failed"}, [](auto& s, auto&) { s.daily_backups->nights[0].is_stored = false; }},
    {{"night-incomplete"}, [](auto& s, auto&) { s.daily_backups->nights[0].problem = "the hook failed"; }},
    {{"night-incomplete"}, [](auto& s, auto&) { s.daily_backups->nights[0].is_hook_running = true; }},
    {{"night-running"}, [](auto& s, auto&) { s.daily_backups->nights[0] = {"n1", now - 60, true, "", true}; }},
    {{"night-failed"}, [](auto&, auto& c) { c.nodes[0].unreported_night = {{"", now, false, "no coordinator"}}; }},
    {{"night-missed"}, [](auto& s, auto&) { s.daily_backups->nights[0].at = now - 3 * day; }},
    {{"backup-not-copied"}, [](auto& s, auto&) { s.daily_backups->last_copy = 0; }},
    {{"backup-not-copied"}, [](auto& s, auto& c) { s.daily_backups->last_copy = 0; c.first_key = now - day - 1; }},
    {{"backup-not-copied"}, [](auto& s, auto&) { s.daily_backups->last_copy = now - 4 * day; }},
    {{"backup-not-copied-yet"}, [](auto& s, auto& c) { s.daily_backups->last_copy = 0; c.first_key = now - day; }},
    {{"backup-not-copied-yet"}, [](auto& s, auto& c) { s.daily_backups->last_copy = 0; c.first_key = 0; }},
    {{}, [](auto& s, auto&) { s.daily_backups->last_copy = now; }},
    {{"daily-backups-off"}, [](auto& s, auto& c) { s.daily_backups->are_on = false; c.last_backup = now - 3 * day; }},
    {{"key-list-open"}, [](auto& s, auto&) { s.key_lists.emplace().push_back({"prod", false}); }},
    {{"stray-coordinator-key"}, [](auto& s, auto&) { s.key_lists.emplace().push_back({"prod", true, {{"n4", "custos admin remove coordinator --key-id 0123456789ab"}}}); }},
    {{"secret-on-server"}, [](auto& s, auto&) { s.daily_backups->secret_on_removed = codes{"n4"}; }},
    {{"secret-on-server"}, [](auto& s, auto&) { s.daily_backups->secret_on = {"n1"}; }},
    {{"secret-on-server"}, [](auto& s, auto&) { s.daily_backups->former_secret_on = codes{"n1"}; }},
    {{"rehearsal-failed"}, [](auto& s, auto&) { s.daily_backups->last_rehearsal = protocol::backup_rehearsal{.at = now, .failed = 2}; }},
    {{}, [](auto& s, auto&) { s.daily_backups->last_rehearsal = protocol::backup_rehearsal{.at = now, .has_passed = true}; }},
};
// clang-format on

} // namespace custos::finding_examples

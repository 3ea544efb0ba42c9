#include "actors/coordinator/status/finding_kinds.hpp"

#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "messages/clock.hpp"

#include <algorithm>
#include <array>
#include <cassert>

namespace custos::coordinator {

namespace {

constexpr std::array<std::string_view, 4> severity_names{"critical", "warning", "unknown",
                                                         "notice"};
constexpr std::size_t subjects_in_sentence_max = 5;

constexpr auto own = status_form::own_line;
constexpr auto summed = status_form::in_summary;

constexpr auto all_finding_kinds = std::to_array<finding_kind>({
    {"not-judged", severity::unknown, "Site", own,
     "The coordinator has not judged the site in the last five minutes."},
    {"no-cluster", severity::warning, "Site", own,
     "This coordinator knows no trust authority cluster."},
    {"no-coordinator", severity::warning, "Coordinator", own,
     "No coordinator answers, so no host was asked, and daily backups are unknown.", "is AWAY"},
    {"coordinator-away", severity::warning, "Coordinators", summed,
     "The coordinator on {subjects} does not answer."},
    {"coordinator-log-fails", severity::critical, "Coordinator", own,
     "The coordinators cannot store changes: {detail}"},
    {"no-leader", severity::critical, "Servers", summed,
     "Cluster {cluster} has no leader, so it takes no changes."},
    {"server-away", severity::warning, "Servers", summed, "Server {subjects} is away: {detail}"},
    {"server-problem", severity::critical, "Server", own,
     "Server {subjects} has a problem: {detail}", "{detail}"},
    {"other-history", severity::critical, "Servers", summed,
     "Server {subjects} belongs to another history of {cluster}, as after a recovery or a "
     "restore. Changes do not reach both, so stop the servers of the old one."},
    {"rival-era", severity::warning, "Servers", own,
     "The site has also run as cluster {subjects}, and hosts would still accept those servers. "
     "End that era, unless it is the one that should go on."},
    {"clock-off", severity::warning, "Clock", own, "The clock of {subjects} is {detail}"},
    {"disk-low", severity::warning, "Disk space", own,
     "Server {subjects} has only {detail} % of its disk free.",
     "{subjects} has only {detail} % free"},
    {"node-key-in-file", severity::warning, "Node key", own,
     "Server {subjects} keeps its node key in a file, which nobody has asked for, so its disk "
     "reveals every key. Stop its node, and move the key or confirm the file. After a move, also "
     "run `custos-coordinator protect-keys tpm`.",
     "{subjects} has it in a file, so its disk reveals every key"},
    {"node-key-not-in-tpm", severity::notice, "Node key", own,
     "Server {subjects} has a TPM, but was told to keep its node key in a file."},

    {"no-hosts", severity::notice, "Hosts", summed, "No host has joined yet."},
    {"hosts-cut-off", severity::critical, "Hosts", summed, "No joined host reaches the site."},
    {"hosts-failed", severity::warning, "Hosts", summed, "{hosts} cannot attest."},
    {"hosts-refused", severity::warning, "Hosts", summed, "The nodes refuse {hosts}."},
    {"hosts-unconfigured", severity::warning, "Hosts", summed,
     "No services are configured on {hosts}."},
    {"hosts-unconfirmed", severity::unknown, "Hosts", summed,
     "No node has a valid acceptance of {hosts}."},
    {"hosts-away", severity::unknown, "Hosts", summed, "{hosts} did not answer."},
    {"hosts-unknown", severity::unknown, "Hosts", summed,
     "It is not known yet whether {hosts} can attest."},
    {"hosts-quarantined", severity::notice, "Hosts", summed, "A quarantine shuts out {hosts}."},
    {"hosts-not-asked", severity::unknown, "Hosts", own, "The hosts were not asked."},
    {"strangers-refused", severity::notice, "Other hosts", own,
     "The nodes refuse {hosts} that did not join.", "{count} refused, in no trusted cluster"},
    {"boot-fails", severity::critical, "Next boot", summed,
     "{hosts} would not come back from a reboot."},
    {"initramfs-stale", severity::warning, "Next boot", summed,
     "The initramfs is out of date on {hosts}."},
    {"boot-unknown", severity::unknown, "Next boot", summed,
     "It is unknown whether {hosts} would come back from a reboot."},
    {"boot-not-approved", severity::warning, "Approvals", own,
     "The announced boot of {hosts} is not approved."},
    {"image-unchecked", severity::warning, "Images", own,
     "Hosts can get keys with software that was never approved, because {detail}", "{detail}"},
    {"verdicts-missing", severity::unknown, "Verdicts", own,
     "Refused hosts may not be counted, because verdicts are missing: {detail}",
     "not counted: {detail}"},

    {"software-foreign", severity::warning, "Software", own,
     "Foreign files were loaded on {hosts}."},
    {"software-unproven", severity::warning, "Software", own,
     "The log of {hosts} does not prove what was loaded."},
    {"software-unknown", severity::unknown, "Software", own,
     "It is unknown what was loaded on {hosts}."},
    {"software-unreported", severity::unknown, "Software", own,
     "Foreign files may be missing, because a node did not report: {detail}"},
    {"software-stopped", severity::notice, "Software", own, "Measuring has stopped on {hosts}."},
    {"software-earlier", severity::notice, "Software", own,
     "Foreign files were loaded on {hosts} before the last reboot."},

    {"no-providers", severity::notice, "Key providers", summed, "There is no key provider yet."},
    {"provider-fails", severity::critical, "Key providers", summed,
     "Key provider {provider} fails: {detail}"},
    {"provider-degraded", severity::warning, "Key providers", summed,
     "Key provider {provider} needs attention: {detail}"},
    {"provider-unknown", severity::unknown, "Key providers", summed,
     "The state of key provider {provider} is unknown: {detail}"},
    {"providers-unknown", severity::unknown, "Key providers", summed,
     "The key providers of {cluster} are unknown: {detail}"},
    {"keys-locked", severity::critical, "Key access", own,
     "{hosts} can no longer open keys of {provider}.", "{hosts} CANNOT OPEN KEYS of {provider}"},
    {"primary-key-missing", severity::critical, "Key access", own,
     "{hosts} asked for a key under the primary key {detail}, which {provider} does not have. "
     "Restore that provider from a later backup.",
     "{hosts} CANNOT OPEN KEYS of {provider}, which lacks the primary key {detail}"},
    {"key-refused", severity::warning, "Key access", own,
     "The nodes refuse a key of {provider} to {hosts}, last asked for at {time}: {detail}"},
    {"keys-stranded", severity::warning, "Key access", own,
     "Files or volumes of {hosts} need the primary key {detail} of {provider}, which the site does "
     "not have."},
    {"held-keys-locked", severity::warning, "Key access", own,
     "Files or volumes of {hosts} have keys of {provider} that the nodes would refuse."},
    {"key-files-unreadable", severity::warning, "Key files", own,
     "A key file is damaged or cannot be read on {hosts}. The next command names it there."},
    {"key-access-unknown", severity::unknown, "Key access", own,
     "It is unknown whether all hosts can open their keys: {detail}", "unknown: {detail}"},
    {"keys-lost", severity::warning, "Lost keys", own, "Keys of {provider} are lost: {detail}",
     "{provider}: {detail}"},
    {"rule-unmatched", severity::warning, "Rules", own, "In the rules of {subjects}, {detail}",
     "{subjects}: {detail}"},
    {"rotation-unfinished", severity::notice, "Rotation", own,
     "The rotation of {provider} has not finished: {detail}", "{provider}: {detail}"},
    {"keys-shared", severity::warning, "Key owners", own,
     "Any admitted host can open any key of {provider}.",
     "{provider}: any admitted host can open any key"},
    {"old-keys-shared", severity::warning, "Key owners", own,
     "Old keys of {provider} stay shared. End that after the hosts have rewrapped them.",
     "{provider}: old keys stay shared; after hosts rewrapped them:"},
    {"root-keys-open", severity::warning, "Key owners", own,
     "Root keys of {provider} are from an earlier release: {detail}.", "{provider}: {detail}"},
    {"machine-keys-shared", severity::warning, "Key owners", own,
     "Keys of {provider} have no machine group: {detail}.", "{provider}: {detail}"},
    {"enrolment-open", severity::warning, "Enrolment", own,
     "Enrolment is open, so any machine with a trusted TPM can attest. It closes by itself once "
     "all hosts are bound.",
     "open: any machine with a trusted TPM can attest"},
    {"enrolment-opened", severity::notice, "Enrolment", own,
     "An administrator has opened enrolment, so any machine with a trusted TPM can attest.",
     "open: any machine with a trusted TPM can attest"},
    {"strangers-admitted", severity::notice, "Enrolment", own,
     "The nodes admit {hosts} that did not join.",
     "closed; admitted but in no trusted cluster: {count}"},
    {"rekey-unfinished", severity::warning, "Rekey", summed,
     "The keys from before the rekey are still valid."},
    {"rekey-unknown", severity::unknown, "Rekey", own,
     "It is unknown whether the rekey has finished: {detail}"},

    {"certificate-expired", severity::critical, "Certificates", summed,
     "The certificate of {subjects} has expired, the first at {time}."},
    {"certificate-expires", severity::warning, "Certificates", summed,
     "The certificate of {subjects} expires within 30 days, the first at {time}."},
    {"no-backup", severity::critical, "Last backup", summed, "Cluster {cluster} has no backup."},
    {"backup-old", severity::critical, "Last backup", summed,
     "Cluster {cluster} was last backed up at {time}, more than 30 days ago."},
    {"backup-unknown", severity::unknown, "Last backup", summed,
     "The last backup of {cluster} is unknown, because a node does not answer."},
    {"backup-unverified", severity::unknown, "Backups", own,
     "Nothing shows that the backup of {time} was stored."},
    {"backup-lacks-keys", severity::warning, "Backups", own,
     "The newest backup lacks primary keys of {subjects}."},
    {"backup-in-future", severity::unknown, "Backups", own,
     "A backup is dated {time}, so a clock was wrong and its age is unknown."},
    {"backup-late", severity::warning, "Backups", own,
     "Daily backups are on, but the last backup is from {time}."},
    {"night-failed", severity::warning, "Backups", own,
     "The automatic backup on {subjects} failed at {time}: {detail}"},
    {"night-incomplete", severity::warning, "Backups", own,
     "The automatic backup on {subjects} was stored, but a later step failed at {time}: {detail}"},
    {"night-running", severity::unknown, "Backups", own,
     "The hook of the backup on {subjects} began at {time}, and is still running or was "
     "killed."},
    {"night-missed", severity::warning, "Backups", own,
     "Server {subjects} has reported no daily backup since {time}."},
    {"rehearsal-failed", severity::warning, "Backups", own,
     "The last rehearsal of a restore failed at {time}: {detail}"},
    {"backup-not-copied", severity::warning, "Backup copies", own,
     "No recent backup is known to have left the servers, so all keys may be lost with them.",
     "NO RECENT BACKUP is known to have left the servers"},
    {"backup-not-copied-yet", severity::notice, "Backup copies", own,
     "No backup is known to have left the servers. This becomes a warning a day after the first "
     "key.",
     "no backup is known to have left the servers"},
    {"key-list-open", severity::warning, "Access", own,
     "The list of accepted keys is open, so every certificate that the site ever issued gets in "
     "unless it was withdrawn. Use each login once, and close the list.",
     "the list of accepted keys is open"},
    {"stray-coordinator-key", severity::warning, "Access", own,
     "A key on {subjects} has the rights of a coordinator, but no coordinator uses it."},
    {"daily-backups-off", severity::notice, "Daily backups", own, "Daily backups are off.", "off"},
    {"secret-on-server", severity::warning, "Backup secret", own,
     "A secret that opens backups is or was stored on {subjects}. {detail}"},
});

std::string named_subjects(const protocol::finding& one) {
  const auto shown = std::min(one.subjects.size(), subjects_in_sentence_max);
  auto out = text::joined(std::span(one.subjects).first(shown));
  if (const auto more = one.count - static_cast<std::int64_t>(shown); more > 0)
    out.append(" and ").append(std::to_string(more)).append(" more");
  return out;
}

std::string fact_of_finding(std::string_view name, const protocol::finding& one) {
  if (name == "subjects")
    return named_subjects(one);
  if (name == "hosts") {
    auto out = std::to_string(one.count) + (one.count == 1 ? " host" : " hosts");
    return one.subjects.empty() ? out : out.append(" (").append(named_subjects(one)).append(")");
  }
  if (name == "count")
    return std::to_string(one.count);
  if (name == "time")
    return timestamp(one.at);
  if (name == "cluster")
    return one.cluster;
  return name == "provider" ? one.provider : one.detail;
}

} // namespace

std::string_view name_of_severity(severity level) {
  return severity_names.at(static_cast<std::size_t>(level));
}

severity severity_of(const protocol::finding& one) {
  const auto* const found = std::ranges::find(severity_names, std::string_view(one.severity));
  return found == severity_names.end() ? severity::unknown
                                       : static_cast<severity>(found - severity_names.begin());
}

bool needs_attention(const protocol::finding& one, std::span<const std::string> ignored) {
  return severity_of(one) != severity::notice && !std::ranges::contains(ignored, one.code);
}

std::span<const finding_kind> finding_kinds() {
  return all_finding_kinds;
}

const finding_kind* finding_kind_of(std::string_view code) {
  const auto* const found = std::ranges::find(all_finding_kinds, code, &finding_kind::code);
  return found == all_finding_kinds.end() ? nullptr : found;
}

std::string filled_in(std::string_view pattern, const protocol::finding& one) {
  std::string out;
  for (auto open = pattern.find('{'); open != std::string_view::npos; open = pattern.find('{')) {
    const auto close = pattern.find('}', open);
    out.append(pattern.substr(0, open))
        .append(fact_of_finding(pattern.substr(open + 1, close - open - 1), one));
    pattern.remove_prefix(close + 1);
  }
  return text::printable(out.append(pattern));
}

protocol::finding completed_finding(protocol::finding facts) {
  const auto* const kind = finding_kind_of(facts.code);
  assert(kind != nullptr);
  facts.severity = name_of_severity(kind->level);
  facts.topic = kind->topic;
  facts.fails_status = kind->level != severity::notice;
  facts.count = std::max(facts.count, static_cast<std::int64_t>(facts.subjects.size()));
  facts.subjects.resize(std::min(facts.subjects.size(), protocol::finding_subjects_max));
  facts.message = filled_in(kind->sentence, facts);
  if (!facts.message.ends_with('.') && !facts.message.ends_with('?'))
    facts.message += '.';
  return facts;
}

} // namespace custos::coordinator

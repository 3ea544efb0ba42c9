#include "actors/coordinator/report/report_document.hpp"

#include "actors/audit/changes/reversal.hpp"
#include "actors/audit/changes/sentences.hpp"
#include "actors/audit/site/site_search.hpp"
#include "actors/coordinator/hosts/boot_words.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "messages/clock.hpp"

#include <set>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

using report_columns = std::initializer_list<std::pair<const char*, const char*>>;

/// Gives each row every column, so that a program need not test for members.
void add_report_table(bj::object& report, const char* name, const char* title,
                      report_columns columns, bj::array rows) {
  bj::array described;
  for (const auto& [column, heading] : columns) {
    described.push_back(bj::object{{"name", column}, {"title", heading}});
    for (auto& row : rows)
      row.as_object().emplace(column, "");
  }
  report["tables"].as_array().push_back(
      bj::object{{"name", name}, {"title", title}, {"columns", std::move(described)}});
  report[name] = std::move(rows);
}

/// Returns "disk data" for an entry of the register.
std::string opened_by_key(const bj::object& entry) {
  auto name = json::text_of(entry, "name");
  if (name.empty())
    name = json::text_of(entry, "file");
  return json::text_of(entry, "kind") + (name.empty() ? "" : " ") + name;
}

std::string reported_fact(const boot_fact& fact) {
  return name_of_fact(fact) + (is_claimed(fact) ? " (claimed)" : "");
}

/// Returns the image. For a boot that is accepted for this host alone, it adds what the host runs.
std::string reported_boot(const listed_host& host) {
  auto out = host.image;
  if (out.empty() || (host.running && !host.running->is_own))
    return out;
  if (!host.running)
    return host.accepted_boots && host.accepted_boots->empty()
               ? out
               : out + ", or a boot that is accepted for this host alone";
  const char* separator = " + ";
  for (const auto* const kind : {"kernel", "command-line", "initrd", "firmware"})
    if (const auto* const fact = summary_fact(host.running, kind))
      out.append(std::exchange(separator, "; "))
          .append(title_of_fact(kind))
          .append(" " + reported_fact(*fact));
  return out.append(separator).append(host.state == "refused" ? "no longer accepted"
                                                              : "accepted for this host alone");
}

bj::array report_boot_rows(const host_listing& listing) {
  bj::array out;
  for (const auto& host : listing.hosts) {
    bj::object row{{"host", host.host}};
    for (const auto& kind : attestation::fact_kinds) {
      if (!kind.is_main)
        continue;
      std::string column(kind.kind);
      std::ranges::replace(column, '-', '_');
      const auto* const fact = summary_fact(host.running, kind.kind);
      if (fact == nullptr)
        row[column] = "unknown";
      else if (fact->label.empty())
        row[column] = name_of_fact(*fact);
      else
        row[column] = reported_fact(*fact) + " [" + short_digest_of(*fact) + "]";
    }
    out.push_back(std::move(row));
  }
  return out;
}

bj::array report_host_rows(const report_sources& from) {
  std::map<std::string, std::vector<std::string>> volumes;
  std::set<std::pair<std::string, std::string>> listed;
  for (const auto& one : from.keys) {
    const auto& entry = json::object_in(one);
    const auto kind = json::text_of(entry, "kind");
    if ((kind != "root" && kind != "disk" && kind != "vm") || entry.contains("given_up"))
      continue;
    if (const auto host = json::text_of(entry, "host");
        listed.emplace(host, opened_by_key(entry)).second)
      volumes[host].push_back(opened_by_key(entry));
  }
  const auto* const without_volumes = from.key_warnings.empty() ? "none known" : "unknown";
  bj::array out;
  for (const auto& host : from.hosts->hosts) {
    const auto found = volumes.find(host.host);
    out.push_back(bj::object{
        {"host", host.host},
        {"cluster", host.cluster},
        {"state", host.state},
        {"since", host.since == 0 ? "" : timestamp(host.since)},
        {"boot", reported_boot(host)},
        {"volumes", found == volumes.end() ? without_volumes : text::joined(found->second)},
        {"why", host.why}});
  }
  return out;
}

bj::array report_key_rows(const bj::array& entries) {
  bj::array out;
  for (const auto& one : entries) {
    const auto& entry = json::object_in(one);
    bj::object row{{"key", json::text_of(entry, "id")}, {"opens", opened_by_key(entry)}};
    for (const auto* const name : {"host", "provider", "primary_key", "owner", "made",
                                   "last_opened", "last_opened_by", "given_up"})
      row[name] = json::text_of(entry, name);
    if (const auto& revoked = json::object_of(entry, "revoked"); !revoked.empty())
      row["revoked"] = json::text_of(revoked, "at") + " by " + json::text_of(revoked, "by");
    out.push_back(std::move(row));
  }
  return out;
}

bj::array report_opening_rows(const report_sources& from) {
  std::map<std::string, std::string> uses; // by key
  for (const auto& one : from.keys) {
    const auto& entry = json::object_in(one);
    auto& use = uses[json::text_of(entry, "id")];
    if (use.empty() || json::text_of(entry, "host") == json::text_of(entry, "made_by"))
      use = opened_by_key(entry) + " of " + json::text_of(entry, "host");
  }
  bj::array out;
  for (const auto& [opening, count] : from.findings.openings) {
    const auto use = uses.find(opening.key);
    out.push_back(bj::object{{"key", opening.key},
                             {"opens", use == uses.end() ? "" : use->second},
                             {"provider", opening.provider},
                             {"host", opening.host},
                             {"outcome", opening.outcome},
                             {"times", count.times},
                             {"first", count.first},
                             {"last", count.last}});
  }
  return out;
}

bj::array report_change_rows(std::vector<audit::logged_change> changes) {
  bj::array out;
  for (const auto& one : audit::distinct_changes(std::move(changes)))
    out.push_back(bj::object{{"time", one.time},
                             {"who", one.who},
                             {"sentence", audit::sentence_of(one)},
                             {"undo", audit::reverse_command(one)},
                             {"log", one.node.empty() ? "coordinator" : one.node},
                             {"action", one.action},
                             {"object", one.object},
                             {"actor", one.actor}});
  return out;
}

/// Adds `complete`, `logs_verified` and `notes`.
void add_report_verdict(bj::object& report, const report_sources& from) {
  bj::array notes;
  bool is_verified = true;
  bool is_complete =
      from.hosts->missing.empty() && from.key_warnings.empty() && from.log_notes.empty();
  for (const auto& why : from.hosts->missing)
    notes.emplace_back("Hosts or their newest verdicts may be missing: " + why);
  for (const auto& why : from.key_warnings)
    notes.emplace_back("Keys and volumes may be missing: " + why);
  for (const auto& one : from.logs) {
    const auto& log = json::object_in(one);
    const auto outcome = json::text_of(log, "result");
    if (const auto count = json::number_of(log, "unvouched"); count != 0)
      notes.emplace_back("The log of " + json::text_of(log, "log") + " has " +
                         std::to_string(count) +
                         " records that were found without a signature after a crash.");
    if (outcome == "verified")
      continue;
    is_verified = false;
    is_complete = is_complete && outcome != "incomplete";
    notes.emplace_back("The log of " + json::text_of(log, "log") +
                       " was not verified: " + json::text_of(log, "problem"));
  }
  for (const auto& gap : from.gaps) {
    if (gap.kind == audit::gap_kind::unreachable || gap.kind == audit::gap_kind::broken)
      is_verified = is_complete = false;
    else if (!gap.time.empty() && gap.time >= from.period.since &&
             (gap.kind == audit::gap_kind::beginning || from.period.until.empty() ||
              gap.time < from.period.until))
      is_complete = false;
    notes.emplace_back("The log of " + gap.log + " has a gap: " + gap.message);
  }
  notes.insert(notes.end(), from.log_notes.begin(), from.log_notes.end());
  report["complete"] = is_complete;
  report["logs_verified"] = is_verified;
  report["notes"] = std::move(notes);
}

bj::array report_limits() {
  return {
      "Hosts and keys are shown as they are now. The period applies to key openings, changes "
      "and the verification of the logs. All times are in UTC.",
      "Each host is shown with the last boot that a node has verified, even if that was refused. "
      "The "
      "TPM proves every digest, but not a name that is marked as claimed.",
      "The names of volumes are reported by the hosts. A volume whose key does not come from "
      "Custos is not listed. A volume whose disk or header is missing is listed until it is "
      "unbound or its key is forgotten, because it can be restored.",
      "A key that a host has opened from its own TPM is listed only if the host has reported "
      "that, and with the time of its report. Uses of a key that a host has fetched leave no "
      "record.",
      "The coordinator has verified the logs, including its own. For an independent check, run "
      "`custos audit verify` on another machine.",
      "A report reads the logs for at most " + std::to_string(report_reading_s_max) +
          " seconds, and stops at " + std::to_string(reported_changes_max) + " changes or " +
          std::to_string(reported_openings_max) +
          " rows of key openings. It is marked as incomplete if it reaches one of these limits."};
}

} // namespace

bj::object report_document(report_sources sources) {
  bj::object out{{"made", timestamp(sources.made)},
                 {"made_by", sources.made_by},
                 {"since", sources.period.since},
                 {"until", sources.period.until}};
  add_report_verdict(out, sources);
  out["limits"] = report_limits();
  out["tables"] = bj::array();
  add_report_table(out, "hosts", "Hosts",
                   {{"host", "Host"},
                    {"cluster", "Cluster"},
                    {"state", "State"},
                    {"since", "Since"},
                    {"boot", "Boot"},
                    {"volumes", "Encrypted volumes"},
                    {"why", "Reason"}},
                   report_host_rows(sources));
  add_report_table(out, "boots", "What each host runs",
                   {{"host", "Host"},
                    {"kernel", "Kernel"},
                    {"command_line", "Command line"},
                    {"initrd", "Initrd"},
                    {"boot_loader", "Boot loader"},
                    {"firmware", "Firmware"},
                    {"firmware_settings", "Firmware settings"},
                    {"secure_boot", "Secure Boot"},
                    {"signers", "Signers"},
                    {"revocations", "Revocations"}},
                   report_boot_rows(*sources.hosts));
  add_report_table(out, "keys", "Keys",
                   {{"key", "Key"},
                    {"host", "Host"},
                    {"opens", "Opens"},
                    {"provider", "Provider"},
                    {"primary_key", "Primary key"},
                    {"owner", "Owner"},
                    {"made", "Made"},
                    {"last_opened", "Last opened"},
                    {"last_opened_by", "By"},
                    {"revoked", "Revoked"},
                    {"given_up", "Given up"}},
                   report_key_rows(sources.keys));
  add_report_table(out, "openings", "Who opened which key",
                   {{"key", "Key"},
                    {"opens", "Opens"},
                    {"provider", "Provider"},
                    {"host", "Host"},
                    {"outcome", "Outcome"},
                    {"times", "Times"},
                    {"first", "First"},
                    {"last", "Last"}},
                   report_opening_rows(sources));
  add_report_table(out, "changes", "Changes",
                   {{"time", "Time"},
                    {"who", "Who"},
                    {"sentence", "Change"},
                    {"undo", "Reverse command"},
                    {"log", "Log"}},
                   report_change_rows(std::move(sources.findings.changes)));
  add_report_table(out, "logs", "Verification of the logs",
                   {{"log", "Log"},
                    {"result", "Result"},
                    {"records", "Records"},
                    {"first", "First"},
                    {"last", "Last"},
                    {"signed_by", "Signed by"},
                    {"signed_at", "Last signed"},
                    {"not_signed_yet", "Not signed yet"},
                    {"copies_on", "Read from copies on"},
                    {"problem", "Problem"}},
                   std::move(sources.logs));
  bj::array gaps;
  for (const auto& gap : sources.gaps)
    gaps.push_back(audit::json_of(gap));
  add_report_table(out, "gaps", "Gaps in the logs",
                   {{"log", "Log"}, {"kind", "Kind"}, {"message", "Gap"}}, std::move(gaps));
  bj::array health;
  for (const auto& one : sources.health)
    health.push_back(bj::object{{"severity", one.severity},
                                {"code", one.code},
                                {"message", one.message},
                                {"remedy", one.remedy}});
  add_report_table(
      out, "findings", "Findings about the site",
      {{"severity", "Severity"}, {"code", "Code"}, {"message", "Finding"}, {"remedy", "Remedy"}},
      std::move(health));
  return out;
}

} // namespace custos::coordinator

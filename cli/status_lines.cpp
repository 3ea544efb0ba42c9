#include "cli/status_lines.hpp"

#include "adapters/crypto/undated.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/terminal.hpp"
#include "cli/times.hpp"
#include "messages/protocol/impact/impact_text.hpp"
#include "messages/protocol/overview.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;
using protocol::authority_overview;
using protocol::certificate_overview;
using protocol::trusted_overview;

namespace {

constexpr std::int64_t backup_age_s_max = 30 * day_s;
constexpr std::int64_t certificate_warning_s = 30 * day_s;
constexpr std::size_t gap_columns = 2;
const std::vector<protocol::provider_overview> no_providers;

void append(std::string& list, const std::string& item) {
  list += (list.empty() ? "" : ", ") + item;
}

status_line nodes_line(const authority_overview& cluster, bool is_for_people) {
  status_line out{(is_for_people ? "Site " : "Cluster ") + cluster.cluster, ""};
  std::size_t good = 0;
  std::string troubled;
  for (const auto& node : cluster.nodes) {
    if (node.answers && node.problem.empty())
      ++good;
    else
      append(troubled, node.node + (node.answers ? " has a PROBLEM" : " is AWAY"));
  }
  const auto& leader = cluster.leader;
  out.text = std::to_string(good) + " of " + std::to_string(cluster.nodes.size()) +
             (is_for_people ? " servers, " : " nodes, ") +
             (leader.empty() ? "NO LEADER" : leader + " leads");
  if (!troubled.empty())
    out.text += ": " + troubled;
  out.needs_somebody = leader.empty() || !troubled.empty();
  if (out.needs_somebody)
    out.command = "custos cluster status";
  return out;
}

/// Adds a line for each node's problem, and advice for each disk that is filling up.
void add_node_lines(const authority_overview& cluster, bool is_for_people,
                    std::vector<status_line>& out) {
  constexpr std::int64_t free_percent_min = 10;
  for (const auto& node : cluster.nodes) {
    if (node.answers && !node.problem.empty())
      out.push_back(
          {(is_for_people ? "Server " : "Node ") + node.node, text::printable(node.problem)});
    if (node.disk_free_percent && *node.disk_free_percent < free_percent_min)
      out.push_back({"Disk space",
                     node.node + " has only " + std::to_string(*node.disk_free_percent) + " % free",
                     false, "custos audit archive"});
  }
}

/// In the order in which they are of interest.
constexpr std::array<std::string_view, 8> shown_states{"attested",     "attesting",  "refused",
                                                       "quarantined",  "failed",     "away",
                                                       "unconfigured", "unconfirmed"};

/// Returns the command that gives the hosts their services.
std::string services_command(const protocol::overview& overview) {
  const auto& authorities = overview.trust_authority;
  if (authorities.size() != 1 || overview.trusted.size() != 1)
    return "custos services list";
  return "custos services use --trust-authority-cluster " +
         text::shell_word(authorities.front().cluster);
}

status_line hosts_line(const protocol::overview& overview) {
  const auto& clusters = overview.trusted;
  std::array<std::int64_t, shown_states.size()> counts{};
  std::int64_t others = 0;
  for (const auto& cluster : clusters) {
    for (const auto& [state, n] : cluster.hosts) {
      const auto found = std::ranges::find(shown_states, std::string_view(state));
      (found == shown_states.end()
           ? others
           : counts.at(static_cast<std::size_t>(found - shown_states.begin()))) +=
          n.is_int64() ? n.get_int64() : 0;
    }
  }
  status_line out{"Hosts", ""};
  for (std::size_t i = 0; i < shown_states.size(); ++i) {
    if (counts.at(i) == 0)
      continue;
    const auto state = shown_states.at(i);
    const bool is_bad = state == "refused" || state == "failed" || state == "unconfigured";
    auto word = std::string(state);
    if (state == "unconfigured")
      word = "NOT CONFIGURED";
    else if (is_bad)
      std::ranges::transform(word, word.begin(),
                             [](char c) { return static_cast<char>(c - 'a' + 'A'); });
    append(out.text, std::to_string(counts.at(i)) + " " + word);
    out.needs_somebody = out.needs_somebody || is_bad;
  }
  if (others != 0)
    append(out.text, std::to_string(others) + " unknown");
  if (out.text.empty())
    out = {"Hosts", "none yet", false, "custos host join-token"};
  else if (counts.at(5) > 0 && counts.at(0) + counts.at(1) + counts.at(7) + others == 0 &&
           !out.needs_somebody)
    out = {"Hosts", out.text + ": NO HOST REACHES THE SITE", true, "custos host list"};
  else if (counts.at(4) > 0)
    out.command = "custos host list";
  else if (counts.at(2) > 0)
    out.command = "custos host list --refused";
  else if (out.needs_somebody)
    out.command = services_command(overview);
  else if (counts.at(7) > 0)
    out.command = "custos host attest --all";
  return out;
}

/// Adds a line if hosts report on their next boot. It does not change the exit code, because these
/// hosts work now.
void add_next_boot_line(const std::vector<trusted_overview>& clusters,
                        std::vector<status_line>& out) {
  status_line line{"Next boot", ""};
  for (const auto& [name, words] :
       {std::pair{"no", " WOULD NOT COME BACK"},
        std::pair{"stale_initramfs", " with a STALE INITRAMFS"}, std::pair{"unknown", " unknown"},
        std::pair{"yes", " would come back"}}) {
    std::int64_t hosts = 0;
    for (const auto& cluster : clusters)
      hosts += cluster.comes_back ? json::number_of(*cluster.comes_back, name) : 0;
    if (hosts == 0)
      continue;
    append(line.text, std::to_string(hosts) + words);
    if (std::string_view(name) != "yes")
      line.command = "custos host list --boot-problems";
  }
  if (!line.text.empty())
    out.push_back(std::move(line));
}

bool locks_hosts_out(const authority_overview& cluster, const std::string& provider) {
  return cluster.locked_out && std::ranges::any_of(*cluster.locked_out, [&](const auto& one) {
           return one.provider == provider;
         });
}

void add_provider(status_line& line, const protocol::provider_overview& one, bool locks_out) {
  if (one.health == "ok") {
    append(line.text, one.provider + (locks_out ? " REFUSES HOSTS" : " ok"));
    return;
  }
  const auto* const word = one.health == "error"     ? " FAILS"
                           : one.health == "unknown" ? " unknown"
                                                     : " NEEDS A LOOK";
  append(line.text, one.provider + word + (one.detail.empty() ? "" : " (" + one.detail + ")"));
  if (!line.needs_somebody)
    line.command = one.detail == protocol::rotation_waits_detail
                       ? "custos backup create"
                       : "custos provider status " + text::shell_operand(one.provider);
  line.needs_somebody = true;
}

/// Adds lines for hosts that cannot open their keys, and for rules that name what does not exist.
void add_access_lines(const authority_overview& cluster, std::vector<status_line>& out) {
  const auto unmatched = cluster.unmatched.value_or(std::vector<protocol::unmatched_name>());
  for (const auto& one : cluster.locked_out.value_or(std::vector<protocol::lockout>())) {
    status_line line{"Key access",
                     protocol::counted_hosts(one.hosts) + " CANNOT OPEN KEYS of " + one.provider,
                     true};
    const auto is_lost_primary_key = [&one](const protocol::unmatched_name& other) {
      return other.kind == "primary_key" && other.name == one.provider;
    };
    if (std::ranges::any_of(unmatched, is_lost_primary_key))
      line.command = "custos key list --provider " + text::shell_word(one.provider);
    else if (!one.hosts.hosts.empty())
      line.command = "custos provider why " + text::shell_operand(one.provider) + " " +
                     text::shell_operand(one.hosts.hosts.front());
    out.push_back(std::move(line));
  }
  // This alone does not change the exit code: it is the normal state during an upgrade.
  if (const auto& reasons = cluster.locked_out_unknown; reasons && !reasons->empty())
    out.push_back({"Key access", "unknown: " + text::printable(reasons->front()) +
                                     (reasons->size() > 1 ? ", and other nodes" : "")});
  for (const auto& one : unmatched)
    if (one.kind == "rotation")
      out.push_back({"Rotation", one.name + ": " + one.message, false,
                     "custos key list --provider " + text::shell_word(one.name)});
    else
      out.push_back({one.kind == "primary_key" ? "Lost keys" : "Rules",
                     one.object.substr(one.object.find('/') + 1) + ": " + one.message});
}

status_line providers_line(const std::vector<authority_overview>& authorities) {
  status_line out{"Key providers", ""};
  for (const auto& cluster : authorities) {
    for (const auto& one : cluster.key_providers.value_or(no_providers))
      add_provider(out, one, locks_hosts_out(cluster, one.provider));
    if (cluster.key_providers_unknown) {
      append(out.text, authorities.size() == 1 ? "unknown" : "unknown in " + cluster.cluster);
      out.needs_somebody = true;
    }
  }
  if (out.text.empty())
    out = {"Key providers", "none yet", false, "custos provider create"};
  return out;
}

/// Adds a line for each provider whose keys any admitted host may be able to open. These lines do
/// not change the exit code, because such providers work as they always did.
void add_owner_lines(const authority_overview& cluster, std::vector<status_line>& out) {
  for (const auto& one : cluster.key_providers.value_or(no_providers)) {
    if (!one.owners)
      continue;
    const auto& name = one.provider;
    const auto new_keys = json::text_of(*one.owners, "new_keys");
    if (new_keys.empty())
      out.push_back({"Key owners", name + ": any admitted host can open any key", false,
                     "custos provider set " + text::shell_word(name) + " --owner host"});
    else if (new_keys != "shared" && json::text_of(*one.owners, "unowned") != "refuse")
      out.push_back({"Key owners", name + ": old keys stay shared; after hosts rewrapped them:",
                     false, "custos provider set " + text::shell_word(name) + " --unowned refuse"});
  }
}

void add_enrolment_line(const authority_overview& cluster, std::int64_t unlisted,
                        bool is_for_people, std::vector<status_line>& out) {
  if (!cluster.open_enrolment)
    return;
  if (*cluster.open_enrolment)
    out.push_back({"Enrolment", "open: any machine with a trusted TPM can attest", false,
                   "custos trust settings --open-enrolment false"});
  else if (unlisted > 0)
    out.push_back({"Enrolment",
                   (is_for_people ? "closed; admitted but not joined: "
                                  : "closed; admitted but in no trusted cluster: ") +
                       std::to_string(unlisted),
                   false, "custos host verdicts"});
  else
    out.push_back({"Enrolment", "closed: only hosts that joined or were added can attest"});
}

status_line backup_line(const std::vector<authority_overview>& authorities, std::int64_t now) {
  std::int64_t oldest = now;
  for (const auto& cluster : authorities) {
    if (!cluster.last_backup && !cluster.nodes.empty() &&
        std::ranges::none_of(cluster.nodes, &protocol::node_overview::answers))
      return {"Last backup", "unknown"};
    oldest = std::min(oldest, cluster.last_backup.value_or(0));
  }
  if (oldest == 0)
    return {"Last backup", "NEVER", true, "custos backup create"};
  const bool is_old = now - oldest > backup_age_s_max;
  return {"Last backup", age_of(oldest, now) + (is_old ? " AGO" : " ago"), is_old,
          is_old ? "custos backup create" : ""};
}

/// Ends with the day: people renew on one.
std::string until(std::int64_t ends, std::int64_t now) {
  if (ends <= now)
    return "HAS ENDED";
  if (ends - now < 2 * day_s)
    return ends - now < day_s ? "ends WITHIN A DAY" : "ends TOMORROW";
  return "ends IN " + std::to_string((ends - now) / day_s) + " DAYS";
}

std::string title_of(const certificate_overview& certificate) {
  if (certificate.kind == "provider-client")
    return certificate.name + " at its key server";
  if (certificate.kind == "key-server")
    return "the key server of " + certificate.name;
  if (certificate.kind == "etcd-client")
    return certificate.name + " at etcd";
  if (certificate.kind == "etcd-ca")
    return "etcd's CA on " + certificate.name;
  return certificate.name;
}

status_line certificates_line(std::vector<certificate_overview> certificates, bool are_all,
                              std::int64_t now) {
  // A host that is bound keeps its keys when its TPM's chain expires.
  std::erase_if(certificates, [](const auto& one) { return one.kind == "tpm-ca"; });
  const auto first = std::ranges::min_element(certificates, {}, &certificate_overview::ends);
  if (first == certificates.end())
    return {"Certificates", "none known"};
  const auto ends = first->ends;
  if (ends == crypto::no_expiry)
    return {"Certificates", "ok; none expires"};
  if (ends - now > certificate_warning_s)
    return {"Certificates",
            "ok; the first ends in " + age_of(now, ends) + " (" + title_of(*first) + ")"};
  const auto soon = std::ranges::count_if(
      certificates, [now](const auto& one) { return one.ends - now <= certificate_warning_s; });
  status_line out{"Certificates", title_of(*first) + " " + until(ends, now), true, first->renew};
  // The hosts that were left out expire after those that are listed.
  const bool is_exact = are_all || std::ranges::any_of(certificates, [now](const auto& one) {
                          return one.kind == "host" && one.ends - now > certificate_warning_s;
                        });
  if (soon > 1)
    out.text += (is_exact ? ", and " : ", and at least ") + std::to_string(soon - 1) + " MORE";
  return out;
}

} // namespace

std::vector<status_line> status_lines(const bj::object& answer, std::int64_t now,
                                      bool is_for_people) {
  const auto overview = protocol::decode<protocol::overview>(answer);
  const auto& authorities = overview.trust_authority;
  std::vector<status_line> out;
  if (overview.without_coordinator.value_or(false))
    out.push_back({"Coordinator", "is AWAY", true, "systemctl status custos-coordinator"});
  for (const auto& cluster : authorities) {
    out.push_back(nodes_line(cluster, is_for_people));
    add_node_lines(cluster, is_for_people, out);
  }
  if (!overview.trusted.empty()) {
    out.push_back(hosts_line(overview));
    if (overview.unlisted_refused) // Any machine can cause this, so the exit code does not change.
      out.push_back(
          {"Other hosts",
           std::to_string(*overview.unlisted_refused) +
               (is_for_people ? " refused, not joined" : " refused, in no trusted cluster"),
           false, "custos host list --refused"});
    add_next_boot_line(overview.trusted, out);
  }
  for (const auto& missing : overview.missing_verdicts.value_or(std::vector<std::string>()))
    out.push_back({"Verdicts", "not counted: " + text::printable(missing)});
  const bool tells_providers = std::ranges::any_of(
      authorities, [](const auto& cluster) { return cluster.key_providers.has_value(); });
  if (tells_providers)
    out.push_back(providers_line(authorities));
  for (const auto& cluster : authorities) {
    add_access_lines(cluster, out);
    add_owner_lines(cluster, out);
    add_enrolment_line(cluster, overview.unlisted_hosts, is_for_people, out);
    if (cluster.strict_changes == false)
      out.push_back({"Changes", "scripts can cut hosts off without --yes", false,
                     "custos trust settings --strict-changes true"});
  }
  if (overview.certificates)
    out.push_back(certificates_line(*overview.certificates,
                                    !overview.omits_certificates.value_or(false), now));
  if (!authorities.empty())
    out.push_back(backup_line(authorities, now));
  return out;
}

std::string text_of_status(const std::vector<status_line>& lines, bool colours) {
  std::size_t subjects = 0;
  std::size_t texts = 0;
  for (const auto& line : lines) {
    subjects = std::max(subjects, line.subject.size());
    if (!line.command.empty())
      texts = std::max(texts, line.text.size());
  }
  std::string out;
  for (const auto& line : lines) {
    auto text =
        line.subject + std::string(subjects + gap_columns - line.subject.size(), ' ') + line.text;
    if (!line.command.empty())
      text += std::string(texts + gap_columns - line.text.size(), ' ') + line.command;
    out += fitted(text, {0, colours}, line.needs_somebody ? colour::red : colour::none) + "\n";
  }
  return out;
}

} // namespace custos::cli

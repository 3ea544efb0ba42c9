#include "cli/status_lines.hpp"

#include "actors/coordinator/status/finding_kinds.hpp"
#include "actors/coordinator/status/site_findings.hpp"
#include "adapters/crypto/undated.hpp"
#include "adapters/text/printable.hpp"
#include "cli/terminal.hpp"
#include "cli/times.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>

namespace custos::cli {

using coordinator::status_form;
using protocol::authority_overview;
using protocol::certificate_overview;
using protocol::trusted_overview;

namespace {

constexpr std::size_t gap_columns = 2;

void append(std::string& list, const std::string& item) {
  list += (list.empty() ? "" : ", ") + item;
}

/// Collects the lines, and shows each finding exactly once.
class status_sheet {
public:
  status_sheet(std::vector<protocol::finding> found, std::span<const std::string> ignored,
               bool is_for_people)
      : found_(std::move(found)), ignored_(ignored), is_shown_(found_.size()),
        is_for_people_(is_for_people) {}

  [[nodiscard]] bool has(std::string_view code) const {
    return std::ranges::count(found_, code, &protocol::finding::code) != 0;
  }

  /// Adds a line that sums up a topic, and lets it stand for the findings that it includes.
  void add_summary(std::string_view topic, status_line line, const std::string& cluster = {}) {
    for (const auto* const one : take(topic, cluster, false)) {
      line.needs_somebody = line.needs_somebody || coordinator::needs_attention(*one, ignored_);
      if (line.command.empty())
        line.command = text::printable(one->remedy);
    }
    lines_.push_back(std::move(line));
  }

  /// Adds a line for each finding of the topics that no summary includes.
  void add_findings(std::initializer_list<std::string_view> topics,
                    const std::string& cluster = {}) {
    for (const auto topic : topics)
      for (const auto* const one : take(topic, cluster, true))
        lines_.push_back(line_of(*one));
  }

  /// Returns the lines, which end with all findings that have not been shown yet.
  std::vector<status_line> finish() && {
    for (std::size_t i = 0; i < found_.size(); ++i)
      if (!is_shown_[i])
        lines_.push_back(line_of(found_[i]));
    return std::move(lines_);
  }

private:
  static status_form form_of(const protocol::finding& one) {
    const auto* const kind = coordinator::finding_kind_of(one.code);
    return kind == nullptr ? status_form::own_line : kind->form;
  }

  std::vector<const protocol::finding*> take(std::string_view topic, const std::string& cluster,
                                             bool has_own_line) {
    std::vector<const protocol::finding*> out;
    for (std::size_t i = 0; i < found_.size(); ++i)
      if (const auto& one = found_[i]; !is_shown_[i] && one.topic == topic &&
                                       (cluster.empty() || one.cluster == cluster) &&
                                       (form_of(one) == status_form::own_line) == has_own_line) {
        is_shown_[i] = true;
        out.push_back(&one);
      }
    return out;
  }

  [[nodiscard]] status_line line_of(const protocol::finding& one) const {
    const auto* const kind = coordinator::finding_kind_of(one.code);
    auto pattern = kind == nullptr ? std::string_view() : kind->line;
    if (is_for_people_ && one.code == "strangers-refused")
      pattern = "{count} refused, not joined";
    else if (is_for_people_ && one.code == "strangers-admitted")
      pattern = "closed; admitted but not joined: {count}";
    status_line out{text::printable(one.topic),
                    pattern.empty() ? text::printable(one.message)
                                    : coordinator::filled_in(pattern, one),
                    coordinator::needs_attention(one, ignored_), text::printable(one.remedy)};
    if (one.code == "server-problem") // The line of its cluster has the command.
      return {coordinator::filled_in(is_for_people_ ? "Server {subjects}" : "Node {subjects}", one),
              out.text, out.needs_somebody};
    // The commands form a column, which a long text would push off the screen.
    if (constexpr std::size_t text_bytes_max = 70;
        out.text.size() > text_bytes_max && !out.command.empty())
      out.text.append("  ").append(std::exchange(out.command, ""));
    return out;
  }

  const std::vector<protocol::finding> found_;
  const std::span<const std::string> ignored_;
  std::vector<bool> is_shown_;
  const bool is_for_people_;
  std::vector<status_line> lines_;
};

status_line nodes_line(const authority_overview& cluster, bool is_for_people) {
  status_line out{(is_for_people ? "Site " : "Cluster ") + cluster.cluster, ""};
  std::size_t good = 0;
  std::string troubled;
  for (const auto& node : cluster.nodes) {
    if (node.has_other_history.value_or(false))
      append(troubled, node.node + " belongs to ANOTHER HISTORY");
    else if (node.answers && node.problem.empty())
      ++good;
    else
      append(troubled, node.node + (node.answers ? " has a PROBLEM" : " is AWAY"));
  }
  const auto& leader = cluster.leader;
  out.text = std::to_string(good) + " of " + std::to_string(cluster.nodes.size()) +
             (is_for_people ? " servers, " : " nodes, ") +
             (leader.empty() ? "NO LEADER" : leader + " leads");
  if (!troubled.empty()) {
    out.text += ": " + troubled;
    out.command = "custos cluster status";
  }
  return out;
}

status_line hosts_line(const protocol::overview& site, bool is_cut_off) {
  const auto& clusters = site.trusted;
  constexpr std::array<std::pair<std::string_view, const char*>, 8> states{
      {{"attested", " attested"},
       {"attesting", " attesting"},
       {"refused", " REFUSED"},
       {"quarantined", " quarantined"},
       {"failed", " FAILED"},
       {"away", " away"},
       {"unconfigured", " NOT CONFIGURED"},
       {"unconfirmed", " unconfirmed"}}};
  std::int64_t others = 0;
  for (const auto& cluster : clusters)
    for (const auto& [state, hosts] : cluster.hosts)
      others += json::number_of(cluster.hosts, state);
  status_line out{"Hosts", ""};
  for (const auto& [state, words] : states) {
    std::int64_t hosts = 0;
    for (const auto& cluster : clusters)
      hosts += json::number_of(cluster.hosts, state);
    others -= hosts;
    if (hosts != 0)
      append(out.text, std::to_string(hosts) + words);
  }
  if (others != 0)
    append(out.text, std::to_string(others) + " unknown");
  if (out.text.empty())
    out.text = site.without_coordinator ? "unknown; none has attested to a server that answers"
                                        : "none yet";
  else if (is_cut_off)
    out.text += ": NO JOINED HOST REACHES THE SITE";
  return out;
}

/// The text is empty if no host reports on its next boot.
status_line next_boot_line(const protocol::overview& site) {
  const auto& clusters = site.trusted;
  // The hosts check only once an hour, so the nodes may know better.
  const bool doubts_keys = std::ranges::any_of(*site.findings, [](const protocol::finding& one) {
    return one.code == "keys-locked" || one.code == "keys-stranded" ||
           one.code == "primary-key-missing" || one.code == "key-refused" ||
           one.code == "held-keys-locked" || one.code == "key-access-unknown";
  });
  status_line out{"Next boot", ""};
  for (const auto& [name, words] :
       {std::pair{"no", " WOULD NOT COME BACK"},
        std::pair{"stale_initramfs", " with a STALE INITRAMFS"}, std::pair{"unknown", " unknown"},
        std::pair{"yes", doubts_keys ? " passed their last check, but see Key access"
                                     : " would come back"}}) {
    std::int64_t hosts = 0;
    for (const auto& cluster : clusters)
      hosts += cluster.comes_back ? json::number_of(*cluster.comes_back, name) : 0;
    if (hosts != 0)
      append(out.text, std::to_string(hosts) + words);
  }
  return out;
}

bool locks_hosts_out(const authority_overview& cluster, const std::string& provider) {
  const auto is_locked = [&](const auto& one) { return one.provider == provider; };
  const auto lacks_key = [&](const auto& one) {
    return one.provider == provider && !one.missing_primary_key.empty();
  };
  return (cluster.locked_out && std::ranges::any_of(*cluster.locked_out, is_locked)) ||
         (cluster.refused_keys && std::ranges::any_of(*cluster.refused_keys, lacks_key));
}

std::string provider_in_words(const protocol::provider_overview& one, bool locks_out) {
  if (one.health == "ok")
    return one.provider + (locks_out ? " REFUSES HOSTS" : " ok");
  const auto* const word = one.health == "error"     ? " FAILS"
                           : one.health == "unknown" ? " unknown"
                                                     : " NEEDS A LOOK";
  return one.provider + word + (one.detail.empty() ? "" : " (" + one.detail + ")");
}

status_line providers_line(const std::vector<authority_overview>& authorities) {
  status_line out{"Key providers", ""};
  for (const auto& cluster : authorities) {
    if (cluster.key_providers)
      for (const auto& one : *cluster.key_providers)
        append(out.text, provider_in_words(one, locks_hosts_out(cluster, one.provider)));
    if (cluster.key_providers_unknown)
      append(out.text, authorities.size() == 1 ? "unknown" : "unknown in " + cluster.cluster);
  }
  if (out.text.empty())
    out.text = "none yet";
  return out;
}

status_line backup_line(const std::vector<authority_overview>& authorities,
                        const status_sheet& sheet, std::int64_t now) {
  if (sheet.has("no-backup"))
    return {"Last backup", "NEVER"};
  const auto is_in_future = [now](const auto& cluster) { return cluster.last_backup > now; };
  if (sheet.has("backup-unknown") ||
      (sheet.has("backup-in-future") && std::ranges::any_of(authorities, is_in_future)))
    return {"Last backup", "unknown"};
  std::int64_t oldest = now;
  for (const auto& cluster : authorities)
    oldest = std::min(oldest, cluster.last_backup.value_or(now));
  return {"Last backup", age_of(oldest, now) + (sheet.has("backup-old") ? " AGO" : " ago")};
}

/// Ends with the day: people renew on one.
std::string until(std::int64_t ends, std::int64_t now) {
  if (ends <= now)
    return "HAS ENDED";
  if (ends - now < 2 * day_s)
    return ends - now < day_s ? "ends WITHIN A DAY" : "ends TOMORROW";
  return "ends IN " + std::to_string((ends - now) / day_s) + " DAYS";
}

status_line certificates_line(std::vector<certificate_overview> certificates, bool are_all,
                              std::int64_t now) {
  using coordinator::certificate_warning_s;
  std::erase_if(certificates, std::not_fn(coordinator::is_watched));
  const auto first = std::ranges::min_element(certificates, {}, &certificate_overview::ends);
  if (first == certificates.end())
    return {"Certificates", "none known"};
  const auto ends = first->ends;
  const auto title = coordinator::title_of_certificate(*first);
  if (ends == crypto::no_expiry)
    return {"Certificates", "ok; none expires"};
  if (ends - now > certificate_warning_s)
    return {"Certificates", "ok; the first ends in " + age_of(now, ends) + " (" + title + ")"};
  const auto soon = std::ranges::count_if(
      certificates, [now](const auto& one) { return one.ends - now <= certificate_warning_s; });
  status_line out{"Certificates", title + " " + until(ends, now)};
  // The hosts that were left out expire after those that are listed.
  const bool is_exact = are_all || std::ranges::any_of(certificates, [now](const auto& one) {
                          return one.kind == "host" && one.ends - now > certificate_warning_s;
                        });
  if (soon > 1)
    out.text += (is_exact ? ", and " : ", and at least ") + std::to_string(soon - 1) + " MORE";
  return out;
}

status_line coordinators_line(const std::vector<protocol::listed_coordinator>& all) {
  status_line out{"Coordinators", std::to_string(all.size()) + " in all"};
  for (const auto& one : all) {
    if (one.active)
      out.text += ", " + one.name + " is active";
    if (!one.answers)
      out.text += ", " + one.name + " is AWAY";
  }
  return out;
}

} // namespace

std::vector<status_line> status_lines(const protocol::overview& site, std::int64_t now,
                                      bool is_for_people, const std::optional<status_line>& rekey,
                                      std::span<const std::string> ignored) {
  const auto& authorities = site.trust_authority;
  status_sheet sheet(site.findings.value_or(coordinator::site_findings()), ignored, is_for_people);
  sheet.add_findings({"Coordinator"});
  for (const auto& cluster : authorities) {
    sheet.add_summary("Servers", nodes_line(cluster, is_for_people), cluster.cluster);
    sheet.add_findings({"Server", "Disk space", "Clock", "Node key"}, cluster.cluster);
  }
  if (!site.trusted.empty()) {
    sheet.add_summary("Hosts", hosts_line(site, sheet.has("hosts-cut-off")));
    sheet.add_findings({"Other hosts"});
    if (auto line = next_boot_line(site); !line.text.empty())
      sheet.add_summary("Next boot", std::move(line));
  }
  sheet.add_findings({"Approvals", "Verdicts"});
  if (std::ranges::any_of(authorities, [](const auto& one) { return !!one.key_providers; }))
    sheet.add_summary("Key providers", providers_line(authorities));
  for (const auto& cluster : authorities) {
    sheet.add_findings({"Key access", "Rules", "Lost keys", "Rotation", "Key owners", "Enrolment"},
                       cluster.cluster);
    if (cluster.open_enrolment == false && site.unlisted_hosts <= 0)
      sheet.add_summary(
          "Enrolment",
          is_for_people
              ? status_line{"New hosts", "can attest only after they have joined or were added"}
              : status_line{"Enrolment",
                            "closed: only hosts that joined or were added can attest"});
  }
  if (site.certificates)
    sheet.add_summary(
        "Certificates",
        certificates_line(*site.certificates, !site.omits_certificates.value_or(false), now));
  if (!authorities.empty())
    sheet.add_summary("Last backup", backup_line(authorities, sheet, now));
  sheet.add_findings({"Backups"});
  if (site.coordinators && site.coordinators->size() > 1 &&
      (!is_for_people || sheet.has("coordinator-away")))
    sheet.add_summary("Coordinators", coordinators_line(*site.coordinators));
  if (rekey)
    sheet.add_summary("Rekey", *rekey);
  return std::move(sheet).finish();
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

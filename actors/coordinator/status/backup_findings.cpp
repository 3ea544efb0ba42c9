// The findings about backups.

#include "actors/coordinator/status/site_findings.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <set>

namespace custos::coordinator {

namespace {

constexpr std::int64_t backup_age_s_max = 30L * 24 * 3600;
/// The timer has a random delay, and a server may be off for one night.
constexpr std::int64_t night_age_s_max = 50L * 3600;

/// The clocks of a healthy site differ by less.
constexpr std::int64_t time_ahead_s_max = 600;

/// Returns the code of the finding about the cluster's newest backup, or null if it is good.
const char* backup_code_of(const protocol::authority_overview& cluster, bool is_daily,
                           std::int64_t now) {
  if (!cluster.last_backup)
    // A node knows only the backups that it has made, so the others may have one.
    return std::ranges::all_of(cluster.nodes, &protocol::node_overview::answers) ? "no-backup"
                                                                                 : "backup-unknown";
  if (*cluster.last_backup - now > time_ahead_s_max)
    return "backup-in-future";
  if (now - *cluster.last_backup > backup_age_s_max)
    return "backup-old";
  const auto age_max = is_daily ? night_age_s_max : backup_age_s_max;
  if (now - *cluster.last_backup > age_max)
    return "backup-late";
  return now - cluster.last_stored_backup.value_or(0) > age_max ? "backup-unverified" : nullptr;
}

void judge_night(const protocol::backup_night& night, std::int64_t now, site_findings& out) {
  const char* code = now - night.at > night_age_s_max ? "night-missed" : nullptr;
  if (night.at - now > time_ahead_s_max)
    code = "backup-in-future";
  if (!night.is_stored || !night.problem.empty())
    code = night.is_stored ? "night-incomplete" : "night-failed";
  auto detail = night.problem;
  if (night.is_hook_running)
    code = "night-running";
  if (constexpr std::int64_t hook_s_max = 3600;
      night.is_hook_running && now - night.at > hook_s_max) {
    code = "night-incomplete";
    detail = "the hook has not ended within an hour, or was killed";
  }
  if (code != nullptr)
    out.push_back({.code = code,
                   .subjects = {night.server},
                   .at = night.at,
                   .detail = std::move(detail),
                   .remedy = "custos backup daily"});
}

std::string why_it_failed(const protocol::backup_rehearsal& rehearsal) {
  if (!rehearsal.problem.empty())
    return rehearsal.problem;
  if (rehearsal.failed != 0)
    return std::to_string(rehearsal.failed) + " of the backup's keys did not open";
  return "a newer backup did not open, or the place has backups of rival clusters";
}

/// Returns the last night of each server. A node has the outcome if no coordinator has received it.
std::vector<protocol::backup_night> last_nights(const protocol::overview& site) {
  auto out = site.daily_backups->nights;
  for (const auto& cluster : site.trust_authority)
    for (const auto& node : cluster.nodes)
      if (node.unreported_night) {
        std::erase_if(out, [&node](const auto& one) { return one.server == node.node; });
        out.emplace_back(*node.unreported_night).server = node.node;
      }
  return out;
}

/// Returns the code of the finding about copies off the servers, or null if there is none.
const char* copy_code_of(const protocol::overview& site, std::int64_t now) {
  constexpr std::int64_t first_copy_s_max = 24L * 3600;
  const auto& daily = *site.daily_backups;
  if (!daily.last_copy)
    return nullptr;
  // A night that has failed has a finding of its own.
  const auto has_stayed = [&daily](const protocol::backup_night& night) {
    return night.is_stored && night.problem.empty() && !night.is_hook_running &&
           night.at - *daily.last_copy > night_age_s_max;
  };
  if (daily.last_copy != 0)
    return std::ranges::any_of(daily.nights, has_stayed) ? "backup-not-copied" : nullptr;
  const auto is_new = [now](const protocol::authority_overview& cluster) {
    return cluster.first_key &&
           (cluster.first_key == 0 || now - *cluster.first_key <= first_copy_s_max);
  };
  return std::ranges::all_of(site.trust_authority, is_new) ? "backup-not-copied-yet"
                                                           : "backup-not-copied";
}

/// Up to 0.3.0, commands that a script ran left these secrets on the servers.
void judge_stored_secrets(const protocol::daily_backups_overview& daily, site_findings& out) {
  const auto removed = daily.secret_on_removed.value_or(std::vector<std::string>());
  std::set<std::string> servers(std::from_range, daily.secret_on);
  servers.insert_range(daily.former_secret_on.value_or(std::vector<std::string>()));
  std::string advice = "The recovery secret must be replaced.";
  if (!servers.empty())
    advice = "Move /root/.config/custos/*backup-passphrase* off " +
             text::joined(std::vector(servers.begin(), servers.end())) +
             ", and keep it for the backups that it opens.";
  servers.insert_range(removed);
  const bool is_current = !removed.empty() || !daily.secret_on.empty();
  if (!servers.empty())
    out.push_back({.code = "secret-on-server",
                   .subjects = {servers.begin(), servers.end()},
                   .detail = std::move(advice),
                   .remedy = is_current ? "custos backup enable --replace" : ""});
}

} // namespace

void judge_backups(const protocol::overview& site, std::int64_t now, site_findings& out) {
  const auto& daily = site.daily_backups;
  for (const auto& cluster : site.trust_authority)
    if (const auto* const code = backup_code_of(cluster, daily && daily->are_on, now))
      out.push_back({.code = code,
                     .cluster = cluster.cluster,
                     .at = cluster.last_backup.value_or(0),
                     .remedy = std::string_view(code) == "backup-unknown" ? "custos cluster status"
                               : std::string_view(code) == "backup-in-future"
                                   ? "custos backup daily"
                                   : "custos backup create"});
  for (const auto& cluster : site.trust_authority)
    if (cluster.not_in_backup)
      out.push_back({.code = "backup-lacks-keys",
                     .cluster = cluster.cluster,
                     .subjects = *cluster.not_in_backup,
                     .remedy = "custos backup create"});
  if (!daily || site.trust_authority.empty())
    return;
  if (const auto& tried = daily->last_rehearsal; tried && !tried->has_passed)
    out.push_back({.code = "rehearsal-failed",
                   .at = tried->at,
                   .detail = why_it_failed(*tried),
                   .remedy = "custos backup rehearse"});
  judge_stored_secrets(*daily, out);
  if (!daily->are_on) {
    out.push_back({.code = "daily-backups-off", .remedy = "custos backup enable"});
    return;
  }
  for (const auto& night : last_nights(site))
    judge_night(night, now, out);
  if (const auto* const code = copy_code_of(site, now))
    out.push_back(
        {.code = code,
         .remedy = daily->destination ? "custos backup daily" : "custos backup destination set"});
}

} // namespace custos::coordinator

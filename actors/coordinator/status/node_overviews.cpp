#include "actors/coordinator/status/node_overviews.hpp"

#include "actors/coordinator/fan_out/answered_document.hpp"
#include "messages/protocol/cluster_report.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

/// Returns the known id if a node still has it, and otherwise the first one that a node reports.
std::string own_history_in(const target_outcomes& said, const std::string& known_id) {
  std::string out;
  for (const auto& o : said)
    if (const auto report = answered_document<protocol::cluster_report>(o);
        report && (out.empty() || report->cluster_id == known_id))
      out = report->cluster_id;
  return out;
}

} // namespace

protocol::authority_overview overview_of_nodes(const std::string& cluster,
                                               const std::string& known_id,
                                               const target_outcomes& said, std::int64_t asked_at,
                                               std::int64_t answered_at) {
  protocol::authority_overview out;
  out.cluster = cluster;
  const auto own_id = own_history_in(said, known_id);
  std::pair<std::int64_t, bool> newest_backup; // Within a second, a complete one counts as newer.
  for (const auto& o : said) {
    const auto answer = answered_document<protocol::cluster_report>(o);
    const auto report = answer.value_or(protocol::cluster_report());
    protocol::node_overview node{o.target, answer.has_value(), answer ? "" : o.message};
    if (!report.cluster_id.empty() && report.cluster_id != own_id) {
      node.has_other_history = true;
    } else {
      for (const auto& id : report.rival_eras.value_or(std::vector<std::string>())) {
        auto& rivals = out.rival_eras ? *out.rival_eras : out.rival_eras.emplace();
        if (std::ranges::count(rivals, id) == 0)
          rivals.push_back(id);
      }
      if (!report.leader.empty())
        out.leader = report.leader;
      if (report.last_stored_backup > out.last_stored_backup.value_or(0))
        out.last_stored_backup = report.last_stored_backup;
      if (const std::pair own(report.last_backup, !report.not_in_backup); own > newest_backup) {
        newest_backup = own;
        out.not_in_backup = report.not_in_backup;
      }
    }
    for (const auto* const problem :
         {&report.problem, &report.serving_problem, &report.log_problem})
      if (node.problem.empty())
        node.problem = *problem;
    if (const auto& file = report.node_key_file) {
      node.has_unchosen_key_file = !file->is_chosen;
      node.has_unused_tpm = file->has_tpm;
    }
    node.unreported_night = report.unreported_night;
    node.disk_free_percent = report.disk_free_percent;
    if (report.time > 0)
      node.clock_ahead_s =
          report.time - std::clamp(report.time, asked_at, std::max(asked_at, answered_at));
    out.nodes.push_back(std::move(node));
  }
  return out;
}

} // namespace custos::coordinator

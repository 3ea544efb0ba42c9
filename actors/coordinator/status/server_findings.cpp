// The findings about nodes and coordinators.

#include "actors/coordinator/status/site_findings.hpp"

namespace custos::coordinator {

namespace {

constexpr std::int64_t free_percent_min = 10;
/// Beyond a minute, nodes refuse each other's tokens.
constexpr std::int64_t clock_difference_s_max = 10;

void judge_node(const std::string& cluster, const protocol::node_overview& node,
                const char* other_clock, site_findings& out) {
  const auto add = [&](const char* code, std::string detail, const char* remedy) {
    out.push_back({.code = code,
                   .cluster = cluster,
                   .subjects = {node.node},
                   .detail = std::move(detail),
                   .remedy = remedy});
  };
  if (!node.answers || !node.problem.empty())
    add(node.answers ? "server-problem" : "server-away", node.problem, "custos cluster status");
  if (node.has_other_history.value_or(false))
    add("other-history", "", "custos cluster status");
  if (node.disk_free_percent && *node.disk_free_percent < free_percent_min)
    add("disk-low", std::to_string(*node.disk_free_percent), "custos audit archive");
  const char* const move_key =
      "custos cluster rotate-node-key --data-dir /var/lib/custos-node --node-key tpm";
  if (node.has_unchosen_key_file.value_or(false))
    add("node-key-in-file", "", move_key);
  else if (node.has_unused_tpm.value_or(false))
    add("node-key-not-in-tpm", "", move_key);
  if (const auto ahead = node.clock_ahead_s.value_or(0); std::abs(ahead) > clock_difference_s_max)
    add("clock-off",
        std::to_string(std::abs(ahead)) + (ahead > 0 ? " s ahead of " : " s behind ") + other_clock,
        "timedatectl status");
}

void judge_rekey(const protocol::authority_overview& cluster, site_findings& out) {
  const char* const remedy = "custos cluster rekey --show";
  if (cluster.is_rekeying.value_or(false))
    out.push_back({.code = "rekey-unfinished", .cluster = cluster.cluster, .remedy = remedy});
  if (cluster.rekey_unknown)
    out.push_back({.code = "rekey-unknown",
                   .cluster = cluster.cluster,
                   .detail = *cluster.rekey_unknown,
                   .remedy = remedy});
}

} // namespace

void judge_servers(const protocol::overview& site, site_findings& out) {
  const bool is_alone = site.without_coordinator.value_or(false);
  if (is_alone)
    out.push_back({.code = "no-coordinator", .remedy = "systemctl status custos-coordinator"});
  if (site.trust_authority.empty())
    out.push_back({.code = "no-cluster", .remedy = "custos inventory add-cluster"});
  for (const auto& cluster : site.trust_authority) {
    if (cluster.leader.empty())
      out.push_back(
          {.code = "no-leader", .cluster = cluster.cluster, .remedy = "custos cluster status"});
    for (const auto& node : cluster.nodes)
      judge_node(cluster.cluster, node, is_alone ? "this machine's" : "the coordinator's", out);
    for (const auto& id : cluster.rival_eras.value_or(std::vector<std::string>()))
      out.push_back({.code = "rival-era",
                     .cluster = cluster.cluster,
                     .subjects = {id},
                     .remedy = "custos cluster end-era " + id});
    judge_rekey(cluster, out);
  }
  if (site.coordinators_log_problem)
    out.push_back({.code = "coordinator-log-fails",
                   .detail = *site.coordinators_log_problem,
                   .remedy = "custos coordinator list"});
  if (site.coordinators && site.coordinators->size() > 1)
    for (const auto& one : *site.coordinators)
      if (!one.answers)
        out.push_back({.code = "coordinator-away",
                       .subjects = {one.name},
                       .remedy = "custos coordinator list"});
}

} // namespace custos::coordinator

#include "actors/coordinator/impact/lockouts.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

/// Joins the nodes' refusals by provider and kind. A host may have asked several nodes.
std::vector<protocol::key_refusals> joined_refusals(const node_effects& nodes) {
  std::vector<protocol::key_refusals> out;
  for (const auto& page : nodes) {
    if (!page || !page->refused_keys)
      continue;
    for (const auto& one : *page->refused_keys) {
      const auto known = std::ranges::find_if(out, [&one](const auto& other) {
        return other.provider == one.provider &&
               other.missing_primary_key.empty() == one.missing_primary_key.empty();
      });
      if (known == out.end()) {
        out.push_back(one);
        continue;
      }
      auto hosts = std::move(known->hosts);
      for (const auto& host : one.hosts.hosts)
        if (std::ranges::count(hosts.hosts, host) == 0)
          hosts.add(host);
      hosts.count = std::max(hosts.count, one.hosts.count);
      if (one.at > known->at)
        *known = one;
      known->hosts = std::move(hosts);
    }
  }
  return out;
}

} // namespace

later<judged_cluster> read_judged_cluster(cluster_nodes nodes, bool with_verdicts,
                                          bool with_lockouts) {
  judged_cluster out;
  out.nodes = nodes;
  std::vector<later<bool>> work;
  if (with_verdicts)
    work.push_back(store_in(out.verdicts, all_judged_hosts(nodes)));
  if (with_lockouts) {
    http::call get("GET", "/keys/v1/admin/lockouts");
    work.push_back(store_in(out.lockouts.emplace(), read_effects(nodes, std::move(get))));
  }
  co_await together(std::move(work));
  const auto names_hosts = [](const auto& page) { return page && !page->groups.empty(); };
  if (!with_verdicts && out.lockouts && std::ranges::any_of(*out.lockouts, names_hosts))
    out.verdicts = co_await all_judged_hosts(nodes);
  co_return out;
}

void add_lockouts(protocol::authority_overview& to, const judged_cluster& from) {
  if (!from.lockouts)
    return;
  std::map<std::string, protocol::host_sample> providers;
  for (const auto& [host, effect] : newest_effects(*from.lockouts, from.verdicts.hosts))
    for (const auto& provider : effect->loses)
      providers[provider].add(host);
  auto& list = to.locked_out.emplace();
  for (auto& [provider, hosts] : providers)
    list.push_back({provider, std::move(hosts)});
  to.unmatched = unmatched_of(*from.lockouts);
  if (auto refusals = joined_refusals(*from.lockouts); !refusals.empty())
    to.refused_keys = std::move(refusals);
  std::vector<std::string> reasons;
  add_failures(reasons, *from.lockouts);
  if (!reasons.empty())
    to.locked_out_unknown = std::move(reasons);
  add_locked_holders(to, from.holders);
}

} // namespace custos::coordinator

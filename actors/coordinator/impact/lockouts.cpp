#include "actors/coordinator/impact/lockouts.hpp"

#include <algorithm>

namespace custos::coordinator {

later<judged_cluster> read_judged_cluster(cluster_nodes nodes, bool with_verdicts,
                                          bool with_lockouts) {
  judged_cluster out;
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
  std::vector<std::string> reasons;
  add_failures(reasons, *from.lockouts);
  if (!reasons.empty())
    to.locked_out_unknown = std::move(reasons);
}

} // namespace custos::coordinator

#include "actors/coordinator/hosts/refusal_comparisons.hpp"

namespace custos::coordinator {

namespace {

bool compares_with_older_boot(const gateway::standing_row& row) {
  return row.verdict && !row.verdict->accepted && !row.verdict->change.empty() &&
         row.last_attested > row.attested_at_source;
}

} // namespace

later<void> refusal_comparisons::complete(std::string cluster, all_verdicts& verdicts) {
  std::shared_ptr<const by_host> before;
  {
    const std::lock_guard guard(mutex_);
    before = clusters_[cluster];
  }
  const auto basis_of = [](const gateway::standing_row& row) {
    return basis(row.verdict->change, row.boot, row.last_attested);
  };
  const auto current = std::make_shared<by_host>();
  std::vector<std::string> wanted;
  std::size_t left = 0;
  for (const auto& row : verdicts.hosts) {
    if (!compares_with_older_boot(row))
      continue;
    if (before && before->contains(row.host) && before->at(row.host).of == basis_of(row))
      current->emplace(row.host, before->at(row.host));
    else if (wanted.size() < comparisons_per_list_max)
      wanted.push_back(row.host);
  }
  const auto fetched = co_await compared_refusals(verdicts.answering, std::move(wanted));
  for (auto& row : verdicts.hosts) {
    if (!compares_with_older_boot(row))
      continue;
    if (const auto found = fetched.find(row.host); found != fetched.end())
      current->emplace(row.host,
                       comparison{basis_of(row), std::make_shared<host_verdict>(found->second)});
    if (const auto found = current->find(row.host); found != current->end())
      row.verdict = found->second.verdict;
    else
      ++left;
  }
  if (left != 0)
    verdicts.missing.push_back(cluster + ": " + std::to_string(left) +
                               " refused hosts are not compared with their last accepted boot yet. "
                               "Repeat the command");
  const std::lock_guard guard(mutex_);
  clusters_[cluster] = current;
}

} // namespace custos::coordinator

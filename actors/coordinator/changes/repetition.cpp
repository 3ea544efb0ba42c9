#include "actors/coordinator/changes/repetition.hpp"

#include "actors/coordinator/changes/journal.hpp"

#include <algorithm>

namespace custos::coordinator {

bool repeats_recent_change(const call& c) {
  const auto& ports = c.nodes.calls().ports();
  const auto journal = change_journal::of(ports);
  if (!journal || !c.run)
    return false;
  const auto all = journal->list(ports.now());
  const auto& change = c.run->change();
  return all && std::ranges::any_of(*all, [&change](const numbered_change& one) {
           return one.operation == change.operation && one.object == change.object;
         });
}

} // namespace custos::coordinator

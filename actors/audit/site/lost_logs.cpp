#include "actors/audit/site/lost_logs.hpp"

#include "actors/audit/chain.hpp"
#include "adapters/text/printable.hpp"

#include <algorithm>
#include <sstream>

namespace custos::audit {

record_query recovery_query() {
  record_query out;
  out.action = "cluster.continue_alone";
  return out;
}

result<void> add_lost_logs(const std::string& line, std::vector<trail_gap>& gaps) {
  CUSTOS_TRY(const auto logged, record_of(line));
  const auto recovery = text::printable(logged.record.object) + " went on alone at " + logged.time;
  const auto colon = logged.record.detail.find(':');
  if (colon == std::string::npos) { // Earlier releases did not list the lost nodes.
    gaps.push_back({"a lost server", gap_kind::beginning,
                    recovery + ", and any log without a copy there is missing", logged.time});
    return {};
  }
  std::istringstream names(text::printable(logged.record.detail.substr(colon + 1)));
  for (std::string name; names >> name;) {
    const auto is_end_of_copy = [&](const trail_gap& gap) {
      return gap.log == name && gap.kind == gap_kind::end && gap.time <= logged.time;
    };
    if (std::ranges::none_of(gaps, is_end_of_copy))
      gaps.push_back({name, gap_kind::beginning,
                      recovery + ", and no copy of the records before that was found",
                      logged.time});
  }
  return {};
}

} // namespace custos::audit

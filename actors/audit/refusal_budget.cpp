#include "actors/audit/refusal_budget.hpp"

namespace custos::audit {

bool refusal_budget::admits(const audit_record& record) {
  if (record.outcome == "ok" || record.outcome == "asked" || record.outcome == "ima-part")
    return true;
  auto& caller = callers_[record.actor];
  if (++caller.refusals <= refusals_per_interval_max)
    return true;
  caller.last = record;
  return false;
}

std::vector<audit_record> refusal_budget::end_interval() {
  std::erase_if(callers_,
                [](const auto& one) { return one.second.refusals <= refusals_per_interval_max; });
  std::vector<audit_record> out;
  for (auto& [name, caller] : callers_) {
    auto& summary = out.emplace_back(std::move(caller.last));
    summary.detail = std::to_string(caller.refusals - refusals_per_interval_max) +
                     " more refusals, the last: " + summary.detail;
    caller = {refusals_per_interval_max, {}};
  }
  return out;
}

} // namespace custos::audit

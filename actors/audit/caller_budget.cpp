#include "actors/audit/caller_budget.hpp"

namespace custos::audit {

namespace {

/// Returns the budget that a record counts against. Each kind has its own, so that a flood of one
/// hides no other. The result is empty for keys and for the changes of administrators.
std::string_view budget_of(const audit_record& record) {
  if (record.outcome != "ok" && record.outcome != "asked" && record.outcome != "ima-part")
    return "refusals";
  if (record.action == "attest.token")
    return record.announces_boot ? "announcements" : "attestations";
  const bool is_routine = record.action == "custos:Hosts.join" ||
                          record.action == "custos:Hosts.configure" || record.action == "key.list";
  return is_routine ? "calls" : "";
}

} // namespace

bool caller_budget::admits(const audit_record& record) {
  const auto budget = budget_of(record);
  if (budget.empty())
    return true;
  auto& caller = callers_[{record.actor, budget}];
  if (++caller.records <= records_per_caller_max)
    return true;
  caller.last = record;
  return false;
}

std::vector<audit_record> caller_budget::end_interval() {
  std::erase_if(callers_,
                [](const auto& one) { return one.second.records <= records_per_caller_max; });
  std::vector<audit_record> out;
  for (auto& [key, caller] : callers_) {
    auto& summary = out.emplace_back(std::move(caller.last));
    summary.detail = std::to_string(caller.records - records_per_caller_max) + " more " +
                     std::string(key.second) + ", the last: " + summary.detail;
    caller = {records_per_caller_max, {}};
  }
  return out;
}

} // namespace custos::audit

#include "actors/coordinator/report/log_review.hpp"

#include "actors/audit/changes/sentences.hpp"
#include "actors/audit/site/site_search.hpp"
#include "adapters/text/strings.hpp"
#include "messages/clock.hpp"

namespace custos::coordinator {

namespace bj = boost::json;

chain_review::chain_review(const audit::trail& chain, report_period period,
                           std::vector<crypto::certificate> anchors, log_findings& findings)
    : chain_(chain), node_(audit::node_of_log(chain.log)), period_(std::move(period)),
      check_({}, {true, std::move(anchors), {}}), findings_(findings) {}

bool chain_review::follow(const std::string& line) {
  const auto logged = audit::record_of(line);
  if (!break_) {
    auto followed = check_.follow(line);
    if (followed && !logged)
      followed = logged.failure();
    if (!followed)
      break_ = audit::corrupted("record " + std::to_string(audit::sequence_of(line)) + ": " +
                                followed.failure().message);
  }
  if (!logged)
    return true;
  reached_ = logged->time;
  if (!period_.until.empty() && logged->time >= period_.until)
    return !audit::is_checkpoint(line);
  if (logged->time >= period_.since)
    collect(*logged);
  return true;
}

void chain_review::collect(const audit::logged_record& logged) {
  const auto& r = logged.record;
  if (audit::is_change(node_, r))
    findings_.changes.push_back(audit::change_of(node_, logged));
  const bool creates = r.action == "key.generate";
  if (node_.empty() || (!creates && r.action != "key.decrypt"))
    return;
  const auto* const success = creates ? "created" : "opened";
  auto& count = findings_.openings[{audit::key_id_in(r.detail), r.object, r.actor,
                                    r.outcome == "ok" ? success : "refused: " + r.outcome}];
  count.first = count.times++ == 0 ? logged.time : std::min(count.first, logged.time);
  count.last = std::max(count.last, logged.time);
}

result<audit::chain_summary> chain_review::verdict() const {
  if (break_)
    return *break_;
  CUSTOS_TRY(auto found, check_.end());
  if (!chain_.has_original)
    CUSTOS_CHECK(audit::check_copy_signer(chain_.log, found));
  return found;
}

bj::object chain_review::row(const std::string& stop_reason) const {
  bj::object out{{"log", chain_.log},
                 {"result", stop_reason.empty() ? "verified" : "incomplete"},
                 {"problem", stop_reason},
                 {"records", check_.lines()}};
  std::set<std::string> keepers;
  for (const auto& piece : chain_.pieces)
    keepers.insert(piece.keeper);
  out["copies_on"] = text::joined(keepers);
  const auto found = verdict();
  if (found) {
    out["first"] = found->before.sequence + 1;
    out["last"] = found->last.sequence;
    out["signed_by"] = found->newest->signer();
    out["signed_at"] = timestamp(found->newest->time);
    out["not_signed_yet"] = found->last.sequence - found->newest->head.sequence - 1;
    if (found->unvouched != 0)
      out["unvouched"] = static_cast<std::int64_t>(found->unvouched);
  } else if (break_ || stop_reason.empty()) { // A short beginning need not have a checkpoint.
    out["result"] = "FAILED";
    out["problem"] = found.failure().message + (stop_reason.empty() ? "" : "; " + stop_reason);
  }
  return out;
}

} // namespace custos::coordinator

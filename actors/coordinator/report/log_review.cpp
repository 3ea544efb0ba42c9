#include "actors/coordinator/report/log_review.hpp"

#include "actors/audit/changes/sentences.hpp"
#include "actors/audit/site/site_search.hpp"
#include "adapters/text/strings.hpp"
#include "messages/clock.hpp"

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

/// Returns the report's outcome for a successful access to a key, or null for any other action.
const char* word_for_key_access(std::string_view action) {
  constexpr std::array<std::pair<std::string_view, const char*>, 4> words{
      {{"key.generate", "created"},
       {"key.decrypt", "opened"},
       {"key.opened-without-node", "opened from its TPM, as the host reports"},
       {"key.recovery-key-shown", "recovery key shown, as the host reports"}}};
  for (const auto& [known, word] : words)
    if (known == action)
      return word;
  return nullptr;
}

} // namespace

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
  const auto* const success = word_for_key_access(r.action);
  if (node_.empty() || success == nullptr)
    return;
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

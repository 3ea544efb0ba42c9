#include "cli/hosts/rollback_approval.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "cli/commands.hpp"
#include "cli/hosts/host_answers.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/host_documents.hpp"

namespace custos::cli {

namespace bj = boost::json;

rollback_kind rollback_of(session& s, const std::string& host) {
  const auto answer = s.ask("GET", below(judged_hosts(s), "/" + segment(host)));
  if (!answer)
    return rollback_kind::none;
  const auto entry = protocol::decode<protocol::host_entry>(json::object_in(*answer));
  if (!entry.verdict || entry.quarantined.value_or(false))
    return rollback_kind::none;
  const auto why =
      received_refusal(entry.verdict->check, entry.verdict->message, entry.verdict->cause).reason;
  if (why == cause::cloned)
    return rollback_kind::clone;
  return why == cause::rolled_back ? rollback_kind::snapshot : rollback_kind::none;
}

std::string describe_rollback(const approval_step& step) {
  if (step.rollback == rollback_kind::clone)
    return text::printable("Two machines have attested with the TPM of " + step.host +
                           ", so one is a clone. Approve the one with the older state only if the "
                           "other is shut down for good.");
  return text::printable(step.host +
                         " has returned to a snapshot. A stolen copy of that snapshot looks "
                         "the same, and would get its keys, so approve this only if you "
                         "expected it.");
}

result<bj::object> approve_rollback(session& s, const approval_step& step) {
  CUSTOS_TRY(const auto answer,
             s.ask("POST", below(judged_hosts(s), "/" + segment(step.host) + "/approve-rollback"),
                   bj::object{{"overrule", step.rollback == rollback_kind::clone}}));
  auto approved = json::object_in(answer);
  if (s.uses_nodes())
    approved[protocol::name_of<&protocol::approval::details>] = "it will try again by itself";
  return approved;
}

} // namespace custos::cli

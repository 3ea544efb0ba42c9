#include "cli/hosts/rollback_approval.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/hosts/approval_plan.hpp"
#include "cli/hosts/host_answers.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/host_documents.hpp"

#include <iostream>

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// Returns the cause of the host's newest refusal. Other commands report a failure to read it.
cause refusal_cause_of(session& s, const std::string& host) {
  const auto answer = s.ask("GET", below(judged_hosts(s), "/" + segment(host)));
  if (!answer)
    return cause::none;
  const auto entry = protocol::decode<protocol::host_entry>(json::object_in(*answer));
  if (!entry.verdict || entry.quarantined.value_or(false))
    return cause::none;
  return received_refusal(entry.verdict->check, entry.verdict->message, entry.verdict->cause)
      .reason;
}

std::string rollback_question(const std::string& host, bool is_clone) {
  if (is_clone)
    return text::printable("Two machines have attested with the TPM of " + host +
                           ", so one is a clone. Approve the one with the older state only if the "
                           "other is shut down for good.");
  return text::printable(host + " has returned to a snapshot. A stolen copy of that snapshot looks "
                                "the same, and would get its keys, so approve this only if you "
                                "expected it.");
}

} // namespace

result<std::optional<bj::object>> approve_if_rolled_back(session& s, const std::string& host,
                                                         const rollback_consent& consent) {
  const auto why = refusal_cause_of(s, host);
  const bool is_clone = why == cause::cloned;
  if (why != cause::rolled_back && !is_clone)
    return std::optional<bj::object>();
  const bool is_json = s.options().output == "json";
  if (consent.dry_run) {
    if (!is_json)
      std::cout << rollback_question(host, is_clone) << "\n";
    return std::optional(bj::object{{"host", host}, {"rollback", true}, {"clone", is_clone}});
  }
  if (is_clone && !consent.for_clone && (s.options().yes || !can_prompt(s)))
    return make_error(errc::forbidden, rollback_question(host, true) +
                                           " Then repeat this at a terminal, or add --trust-tpm");
  CUSTOS_CHECK(require_consent(s, rollback_question(host, is_clone)));
  CUSTOS_CHECK(s.without_task());
  CUSTOS_TRY(const auto answer,
             s.ask("POST", below(judged_hosts(s), "/" + segment(host) + "/approve-rollback"),
                   bj::object{{"overrule", is_clone}}));
  auto approved = json::object_in(answer);
  if (s.uses_nodes())
    approved[protocol::name_of<&protocol::approval::details>] = "it will try again by itself";
  if (!is_json)
    show_approved(s, approved);
  return std::optional(std::move(approved));
}

} // namespace custos::cli

#include "cli/hosts/approval_plan.hpp"

#include "adapters/text/shell_word.hpp"
#include "cli/commands.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/images/host_boots.hpp"
#include "cli/readable.hpp"
#include "messages/boot_ids.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/host_documents.hpp"

namespace custos::cli {
namespace bj = boost::json;
namespace {

result<bj::value> post_for_host(session& s, const std::string& host, const char* action,
                                const bj::value& body = {}) {
  return s.ask("POST", below(judged_hosts(s), "/" + segment(host) + action), body);
}

/// Makes the nodes accept the host's TPM, and returns its status afterwards.
result<protocol::host_report> settle_tpm(session& s, const approval_step& step) {
  CUSTOS_TRY(auto status, step.tpm&& step.lists_tpm ? trust_one_tpm(s, step.host, *step.tpm)
                                                    : attest_again(s, step.host));
  const bool admits = step.admits && status.check == checks::host_not_admitted;
  if (!step.tpm || !(admits || (step.replaces_tpm && status.check == checks::host_binding)))
    return status;
  CUSTOS_TRY(const auto now, read_untrusted_tpm(s, step.host));
  if (now.digest != step.tpm->digest)
    return make_error(errc::revision_conflict,
                      step.host + " has shown another TPM meanwhile. Repeat the command");
  if (admits) // Only the coordinator knows whether a forgotten host had another TPM, and then asks.
    s.remarks().has_consent = false;
  CUSTOS_TRY(const auto answer, post_for_host(s, step.host, admits ? "/admit" : "/replace-tpm"));
  CUSTOS_TRY(status, attest_again(s, step.host));
  status.error = text_in(answer, "details").value_or(status.error);
  return status;
}

/// Works like approve_step(), but also succeeds if the refused boot has been approved since. Such a
/// host is listed as waiting until it attests again.
result<bj::object> approve_if_needed(session& s, const approval_step& step) {
  auto approved = approve_step(s, step);
  if (approved || step.change.empty() || step.is_next_boot ||
      approved.failure().code != errc::not_found ||
      approved.failure().reason != cause::boot_already_accepted)
    return approved;
  return protocol::encode(protocol::approval{
      step.host, "", "", "", false, "its last boot was accepted already, and it has to try again"});
}

} // namespace

bool is_check_of_tpm(const std::string& check) {
  return about_check(check).concerns == concern::identity;
}

bool is_waiting(const coordinator::host_state& host) {
  return host.awaits_approval || !host.next_boot.empty() || is_check_of_tpm(host.check);
}

result<approval_step> plan_approval(session& s, const coordinator::host_state& host,
                                    boot_preview& preview, bool previews) {
  const bool is_next_boot = !host.next_boot.empty();
  approval_step out{host.host, is_next_boot ? host.next_boot : host.change, host.why, is_next_boot};
  out.facts = is_next_boot ? host.next_boot_facts : host.change_facts;
  if (is_check_of_tpm(host.check)) {
    CUSTOS_TRY(const auto tpm, read_untrusted_tpm(s, host.host));
    out.lists_tpm = host.check == checks::ek_not_trusted;
    out.replaces_tpm = tpm.is_replacement || host.check == checks::host_binding;
    out.admits = !tpm.is_bound;
    out.tpm = tpm;
  } else if (!previews) {
    return out;
  }
  CUSTOS_TRY(const auto boot, fetch_host_boot(s, host.host));
  CUSTOS_TRY(const auto previewed, preview.of(boot));
  out.change = previewed.change;
  out.facts = previewed.facts;
  out.preview = previewed;
  return out;
}

approval_plan plan_approvals(session& s, const std::vector<coordinator::host_state>& hosts,
                             boot_preview& preview, bool previews) {
  approval_plan out;
  for (const auto& host : hosts) {
    auto step = plan_approval(s, host, preview, previews);
    if (!step)
      s.warn(host.host + " is left out: " + step.failure().message);
    else if (step->replaces_tpm || (step->tpm && !step->lists_tpm))
      s.warn(host.host +
             " is left out, because it is not bound to the TPM that it has now. A stolen disk "
             "looks the same, so name it: `custos host approve " +
             text::shell_operand(host.host) + "`");
    else
      out.emplace_back(*std::move(step)).admits = false;
  }
  return out;
}

result<bj::object> approve_step(session& s, const approval_step& step) {
  if (step.preview) {
    CUSTOS_TRY(const auto status, settle_tpm(s, step));
    if (status.state == "attested")
      return protocol::encode(protocol::approval{step.host, status.image.name, "", "", true});
    if (step.change.empty() || !is_check_of_boot(status.check))
      return make_error(errc::attestation_failed, step.host + " is not attested: " + status.error);
  }
  bj::object seen;
  if (!step.change.empty())
    seen["change"] = step.change;
  CUSTOS_TRY(auto answer, post_for_host(s, step.host, "/approve", seen));
  if (!answer.is_object())
    return make_error(errc::malformed, "the coordinator answered without what it approved");
  if (s.uses_nodes())
    answer.get_object()[protocol::name_of<&protocol::approval::details>] =
        "it will try again by itself, or at once if you run `custos-host attest` on it";
  return std::move(answer.get_object());
}

void show_approved(const session& s, const bj::object& approved) {
  const auto one = protocol::decode<protocol::approval>(approved);
  const auto change =
      is_for_people(s) ? attestation::split_change(one.change).description : one.change;
  auto out = one.host + ": ";
  out.append(change).append(change.empty() ? "Approved; " : ". Approved; ").append(one.host);
  const auto details = one.details.value_or("");
  if (one.next_boot)
    out += " may reboot.";
  else if (one.attested.value_or(false))
    out += " is attested.";
  else
    out += " is not attested yet" + (details.empty() ? "" : ": " + details) + ".";
  s.show(bj::value(out));
}

result<void> approve_each(session& s, const approval_plan& plan, bj::array& done) {
  std::size_t refused = 0;
  for (const auto& step : plan) {
    const auto approved = approve_if_needed(s, step);
    done.push_back(approved
                       ? *approved
                       : bj::object{{"host", step.host}, {"error", approved.failure().message}});
    refused += approved ? 0U : 1U;
    if (!approved)
      s.say(step.host + ": not approved: " + approved.failure().message);
    else if (s.options().output != "json")
      show_approved(s, *approved);
  }
  if (refused == 0)
    return {};
  return make_error(errc::attestation_failed, std::to_string(refused) + " of " +
                                                  std::to_string(done.size()) +
                                                  " hosts were not approved");
}

} // namespace custos::cli

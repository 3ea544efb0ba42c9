#include "cli/hosts/approval_plan.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/earlier/missing_routes.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/hosts/missed_keys.hpp"
#include "cli/hosts/rollback_approval.hpp"
#include "cli/images/host_boots.hpp"
#include "cli/images/image_commands.hpp"
#include "cli/readable.hpp"
#include "messages/boot_ids.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/attestation/boot_difference.hpp"
#include "messages/protocol/attestation/change_facts.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/attestation/proven_claims.hpp"
#include "messages/protocol/attestation/unusual_boot.hpp"
#include "messages/protocol/host_documents.hpp"

#include <map>

namespace custos::cli {
namespace bj = boost::json;
namespace {

result<bj::value> post_for_host(session& s, const std::string& host, const std::string& action,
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
  CUSTOS_TRY(const auto answer, post_for_host(s, step.host, admits ? "/admit" : "/replace-tpm"));
  warn_of_missed_keys(s, answer, step.host, step.host);
  CUSTOS_TRY(status, attest_again(s, step.host));
  status.error = text_in(answer, "details").value_or(status.error);
  return status;
}

void add_question(session& s, approval_step& step, const std::string& query = {}) {
  auto question = read_question(s, step.host, query);
  if (!question || !*question) {
    step.why_no_question =
        question ? "the coordinator runs an earlier release" : question.failure().message;
    return;
  }
  step.is_rejected = (*question)->rejected.has_value();
  step.question = *std::move(question);
}

/// Replaces the change from the list of hosts by that of the question, which is newer.
void adopt_change(approval_step& step) {
  if (!step.question || step.question->change.empty())
    return;
  step.change = step.question->change;
  step.is_next_boot = step.question->next_boot;
  step.has_facts = step.question->change_facts.has_value();
  if (step.has_facts || !step.question->boot.empty())
    step.facts = attestation::given_or_derived(step.question->change_facts, step.change);
}

std::string preview_query(const approval_step& step, const previewed_boot& previewed) {
  std::string out = "?image=" + segment(previewed.image);
  out += "&image-name=" + segment(previewed.image_name);
  out += "&image-version=" + segment(previewed.image_version);
  if (const auto is_on = attestation::proven_secure_boot(previewed.boot.get()))
    out += *is_on ? "&secure-boot=true" : "&secure-boot=false";
  if (step.tpm)
    out += step.lists_tpm ? "&tpm=listed" : "&tpm=unknown";
  return out;
}

/// Makes the facts of a previewed boot compare with the host's last accepted one, if that is known.
void compare_with_last_boot(session& s, approval_step& step, const previewed_boot& previewed) {
  if (!step.question || step.question->last_image.empty() || !previewed.boot)
    return;
  const auto entry = s.ask("GET", below(judged_hosts(s), "/" + segment(step.host)));
  if (!entry)
    return; // The question then states that it compares with the image.
  const auto last = protocol::decode<protocol::host_entry>(json::object_in(*entry)).last_accepted;
  if (last && last->boot)
    step.facts =
        attestation::change_since(*last, {*previewed.boot, previewed.image_name, previewed.facts});
}

/// Returns the body with which the nodes approve only what the step has shown.
bj::object seen_boot_of(const approval_step& step) {
  if (step.is_idle())
    return {{"boot", "none"}}; // No id fits, so a boot that comes meanwhile is not approved unseen.
  bj::object out;
  if (!step.change.empty())
    out["change"] = step.change;
  if (!step.question || step.question->boot.empty())
    return out; // Earlier releases refuse the other members.
  if (!step.preview && step.question->problem.empty())
    out["boot"] = step.question->boot;
  if (step.is_rejected)
    out["overrule"] = true;
  return out;
}

/// Nodes before 0.3.0 report no id of a boot, so the digest of its change takes that place.
std::string id_of_judged_boot(const approval_step& step) {
  if (step.is_idle())
    return "";
  return step.question && !step.question->boot.empty()
             ? step.question->boot
             : std::string(attestation::split_change(step.change).digest);
}

std::string id_of_previewed_boot(const approval_step& step, const previewed_boot& previewed) {
  auto out = previewed.boot ? previewed.boot->id : "";
  if (!step.tpm)
    return out;
  out += step.tpm->digest;
  return crypto::hex(crypto::sha256(as_bytes(out))).substr(0, attestation::fact_digest_digits);
}

std::string why_rejected_is_left_out(const approval_step& step) {
  const auto host = text::shell_operand(step.host);
  std::string rejected = "its boot was rejected";
  if (step.question && step.question->rejected)
    rejected += " " + attestation::rejection_in_words(*step.question->rejected);
  if (step.preview && step.change.empty())
    return "the image " + step.preview->image + " accepts the boot of " + step.host +
           ", although " + rejected + ". To shut it out, run `custos host quarantine " + host + "`";
  return step.host + " is left out, because " + rejected +
         ". To overrule that, name it: `custos host approve " + host + "`";
}

/// Returns the result of a step that needed only the TPM to be trusted.
bj::object attested_without_approval(const approval_step& step, const std::string& image) {
  auto out = protocol::encode(protocol::approval{step.host, image, "", "", true});
  if (step.question) {
    const auto grants = protocol::encode(protocol::grants_of(*step.question));
    out.insert(grants.begin(), grants.end());
  }
  return out;
}

} // namespace

result<std::optional<protocol::approval_question>>
read_question(session& s, const std::string& host, const std::string& query) {
  CUSTOS_TRY(const auto path, below(judged_hosts(s), "/" + segment(host) + "/approval" + query));
  CUSTOS_TRY(const auto answer, or_empty_without_route(s.ask("GET", path)));
  if (!answer.is_object())
    return std::optional<protocol::approval_question>();
  return std::optional(protocol::decode<protocol::approval_question>(answer.get_object()));
}

void add_preview(session& s, approval_step& step, const previewed_boot& previewed) {
  step.change = previewed.change;
  step.facts = previewed.facts;
  step.has_facts = true;
  step.is_next_boot = false;
  step.preview = previewed;
  step.id = id_of_previewed_boot(step, previewed);
  if (previewed.image.empty())
    return;
  add_question(s, step, preview_query(step, previewed));
  compare_with_last_boot(s, step, previewed);
}

std::string why_unusual(const approval_step& step) {
  if (step.is_idle())
    return "";
  auto out =
      attestation::why_unusual(step.question.value_or(protocol::approval_question()), step.facts);
  return out.empty() && step.is_rejected ? "this boot was rejected" : out;
}

std::string coverage_gap_of(const approval_step& step) {
  const auto covers = step.preview    ? step.preview->covers
                      : step.question ? step.question->covers
                                      : std::nullopt;
  return covers && covers->has("no") ? protocol::gap_in_words(*covers) : "";
}

bool leave_out_rejected(const session& s, approval_plan& plan, std::size_t named) {
  const auto is_left_out = [&s](const approval_step& step) {
    if (step.is_rejected)
      s.warn(why_rejected_is_left_out(step));
    return step.is_rejected;
  };
  const auto count = plan.size();
  plan.erase(
      std::remove_if(plan.begin() + static_cast<std::ptrdiff_t>(named), plan.end(), is_left_out),
      plan.end());
  return plan.size() != count;
}

void warn_of_grants(const session& s, const bj::array& done) {
  std::map<std::string, std::vector<std::string>> hosts_by_effect;
  for (const auto& item : done) {
    const auto grants = protocol::decode<protocol::approval_grants>(json::object_in(item));
    const auto host = json::text_of(json::object_in(item), "host");
    if (!grants.to_image.empty())
      hosts_by_effect["moved from the image " + grants.from_image + " to " + grants.to_image]
          .push_back(host);
    if (!grants.gains.empty())
      hosts_by_effect["gained the keys of " + text::joined(grants.gains)].push_back(host);
    if (grants.overruled)
      s.warn("this overrules the rejection of the boot of " + host + " " +
             attestation::rejection_in_words(*grants.overruled));
  }
  for (const auto& [effect, hosts] : hosts_by_effect)
    s.warn("with this approval, " + text::joined(hosts) + (hosts.size() == 1 ? " has " : " have ") +
           effect);
}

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
  out.is_rejected = host.is_rejected;
  if (is_check_of_tpm(host.check)) {
    CUSTOS_TRY(const auto tpm, read_untrusted_tpm(s, host.host));
    out.lists_tpm = host.check == checks::ek_not_trusted;
    out.replaces_tpm = tpm.is_replacement || host.check == checks::host_binding;
    out.admits = !tpm.is_bound;
    out.tpm = tpm;
  } else if (!previews) {
    add_question(s, out);
    adopt_change(out);
    out.id = id_of_judged_boot(out);
    return out;
  }
  CUSTOS_TRY(const auto boot, fetch_host_boot(s, host.host));
  CUSTOS_TRY(const auto previewed, preview.of(boot));
  add_preview(s, out, previewed);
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

result<bj::value> send_approval(session& s, const approval_step& step) {
  std::string query;
  if (!why_unusual(step).empty())
    query = "?unusual=true";
  if (!coverage_gap_of(step).empty())
    query.append(query.empty() ? "?" : "&").append(unchecked_kernel_parameter);
  return post_for_host(s, step.host, "/approve" + query, seen_boot_of(step));
}

result<bj::object> approve_step(session& s, const approval_step& step) {
  if (step.rollback != rollback_kind::none)
    return approve_rollback(s, step);
  if (step.preview) {
    CUSTOS_TRY(const auto status, settle_tpm(s, step));
    if (status.state == "attested")
      return attested_without_approval(step, status.image.name);
    if (step.change.empty() || !is_check_of_boot(status.check))
      return make_error(errc::attestation_failed, step.host + " is not attested: " + status.error);
  }
  auto sent = send_approval(s, step);
  if (!sent && sent.failure().reason == cause::boot_already_accepted) // A coordinator of 0.3.0.
    return unchanged_approval(step.host);
  CUSTOS_TRY(auto answer, std::move(sent));
  if (!answer.is_object())
    return make_error(errc::malformed, "the coordinator answered without what it approved");
  if (s.uses_nodes())
    answer.get_object()[protocol::name_of<&protocol::approval::details>] =
        "it will try again by itself, or at once if you run `custos-host attest` on it";
  return std::move(answer.get_object());
}

bj::object unchanged_approval(const std::string& host) {
  return {{"host", host}, {"unchanged", true}};
}

void show_approved(const session& s, const bj::object& approved) {
  const auto one = protocol::decode<protocol::approval>(approved);
  if (json::is_true(approved, "unchanged"))
    return s.show(bj::value(one.host + ": its last boot is accepted already, and no other one "
                                       "waits. Nothing has changed."));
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
    const auto approved = approve_step(s, step);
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

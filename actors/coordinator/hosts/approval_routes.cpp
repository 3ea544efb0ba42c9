#include "actors/coordinator/hosts/approval_routes.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/changes/guard.hpp"
#include "actors/coordinator/changes/image_boots.hpp"
#include "actors/coordinator/hosts/approval_questions.hpp"
#include "actors/coordinator/hosts/host_changes.hpp"
#include "actors/coordinator/inventory/audit_details.hpp"
#include "adapters/http/encoding.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "messages/causes.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/change_text.hpp"

#include <array>

namespace custos::coordinator {

namespace bj = boost::json;
using protocol::approval;
using protocol::approval_question;
using protocol::name_of;

namespace {

bool may_move_hosts(const call& c) {
  return c.may.has(privilege::manage_trusted_hosts);
}

result<bj::object> decision_body_of(std::string_view body) {
  if (body.empty())
    return bj::object();
  if (auto parsed = json::parsed_object(body, body_bytes_max))
    return *std::move(parsed);
  return make_error(errc::invalid_argument, "expected a JSON object as the body");
}

/// Returns the parameters that describe a boot which the nodes have not judged.
std::string preview_query_of(const call& c) {
  std::string out;
  for (const auto* const name : {"image", "image-name", "image-version", "tpm", "secure-boot"})
    if (const auto given = c.request.query.find(name); given != c.request.query.end())
      out.append(out.empty() ? "?" : "&")
          .append(name)
          .append("=")
          .append(http::percent_encoded(given->second));
  return out;
}

async<reply> show_question(const call& c) {
  CUSTOS_CO_TRY(auto found, co_await examine_approval(c.nodes, c.at("host"), preview_query_of(c)));
  auto& question = found.question;
  const bool is_operator = !may_move_hosts(c) && c.may.has(privilege::approve_hosts);
  if (is_operator && question.problem.empty()) {
    CUSTOS_CO_TRY(const auto scope, co_await find_operator_scope(c.nodes, question));
    question.needs_administrator = scope.obstacle;
  }
  if (!is_operator && !may_move_hosts(c) && !c.may.has(privilege::read_kms_trust))
    question.gains.reset(); // This caller may not see the providers.
  co_return protocol::encode(question);
}

/// Returns the body with which a node approves only the boot of the question, in its words.
bj::object pinned_body(bj::object body, const approval_question& question) {
  body.erase("described");
  // If no boot waits, no id fits, so the node fails with its own reason.
  if (!body.contains("boot") || !question.problem.empty())
    body["boot"] = question.problem.empty() ? question.boot : "none";
  if (question.change.empty() || question.next_boot)
    return body;
  body["described"] = question.change;
  if (json::text_of(body, "change") == attestation::split_change(question.change).description)
    body["change"] = question.change;
  return body;
}

/// Returns the bodies to try at the node, one after another. Each names an image that the operator
/// may approve for, so a host that reboots in between cannot end up in another one.
async<std::vector<std::string>> bodies_of_operator(const call& c, const approval_question& question,
                                                   bj::object body) {
  CUSTOS_CO_TRY(const auto scope, co_await find_operator_scope(c.nodes, question));
  if (!scope.obstacle.empty() && c.runs_again()) // A task does not keep its caller's privileges.
    co_return make_error(errc::unavailable,
                         "the coordinator has restarted during this approval. Repeat the command");
  if (!scope.obstacle.empty())
    co_return caused_by(
        cause::missing_privilege,
        make_error(errc::forbidden, "your role may not approve this boot of " + question.host +
                                        ", because " + scope.obstacle +
                                        ". Ask an administrator to run `custos host approve " +
                                        text::shell_operand(question.host) + "`"));
  const auto wanted = json::text_of(body, "image");
  std::vector<std::string> out;
  for (const auto& image : scope.images)
    if (wanted.empty() || wanted == image) {
      body["image"] = image;
      out.push_back(bj::serialize(body));
    }
  if (out.empty())
    co_return field_error(errc::revision_conflict, "/image",
                          "the host differs in another way by now, from base image " +
                              scope.images.front() + ": " + question.change);
  co_return out;
}

async<std::vector<std::string>> approval_bodies(const call& c, const examined_approval& found,
                                                bj::object body) {
  if (found.is_node_current)
    body = pinned_body(std::move(body), found.question);
  if (may_move_hosts(c) || !found.question.problem.empty())
    co_return std::vector<std::string>(1, bj::serialize(body));
  co_return co_await bodies_of_operator(c, found.question, std::move(body));
}

/// Sends a decision to a node and records it for an undo. It sends the next body only if the node
/// finds that the host differs from this one.
async<bj::object> decide_at_node(const call& c, member node, const char* verb,
                                 const std::vector<std::string>& bodies) {
  const auto path = "/attestation/v1/hosts/" + c.at("host") + verb;
  const std::vector<member> asked(1, node);
  result<std::string> answer = make_error(errc::internal, "there is no decision to send");
  const guarded_action send = [&]() -> async<> {
    for (const auto& body : bodies) {
      http::call post("POST", path, body);
      answer = co_await c.nodes.calls().any(c.run, asked, as_guarded(std::move(post)));
      if (answer || answer.failure().code != errc::revision_conflict)
        break;
    }
    CUSTOS_CO_CHECK(answer);
    co_return result<void>();
  };
  CUSTOS_CO_CHECK(co_await pass_guard_with_approval(c.nodes, c.at("host"), send));
  CUSTOS_CO_TRY(const auto parsed, json::parse_any(*answer));
  co_return json::object_in(parsed);
}

/// Puts the boot that a node has approved into the call's audit record.
void record_approval(call& c, const bj::object& approved) {
  using protocol::approval_grants;
  const auto& overruled = json::object_of(approved, name_of<&approval_grants::overruled>);
  c.note_changes(
      {{"approved_boot", nullptr, json::value_of(approved, name_of<&approval::id>)},
       {"image", nullptr, json::value_of(approved, name_of<&approval::image>)},
       {"moved_from", nullptr, json::value_of(approved, name_of<&approval_grants::from_image>)},
       {"gains", nullptr, json::value_of(approved, name_of<&approval_grants::gains>)},
       {"rejected_by", json::value_of(overruled, "by"), nullptr},
       {"change", nullptr, json::value_of(approved, name_of<&approval::change>)}});
}

bool is_stated(const call& c, const char* parameter) {
  const auto found = c.request.query.find(parameter);
  return found != c.request.query.end() && found->second == "true";
}

/// Fails unless the request names all that is worse than an ordinary approval. The parameters are
/// in the query, because earlier clients send `boot` for every approval.
result<void> check_boot_is_named(const call& c, const approval_question& question,
                                 const bj::object& body) {
  if (!question.unusual.empty() &&
      !(is_stated(c, "unusual") && (body.contains("boot") || body.contains("change"))))
    return field_error(errc::invalid_argument, "unusual",
                       "the boot of " + question.host + " is unusual: " + question.unusual +
                           ". Review it with `custos host approve " +
                           text::shell_operand(question.host) +
                           " --dry-run`, and name its id with --boot. In the API, send its `boot` "
                           "with ?unusual=true");
  if (question.covers && question.covers->has("no") && !is_stated(c, "unchecked-kernel"))
    return field_error(errc::invalid_argument, "unchecked-kernel",
                       "the approval for " + question.host + " " +
                           protocol::gap_in_words(*question.covers) +
                           ", so the host would get keys with any. To accept that, add "
                           "--unchecked-kernel, or ?unchecked-kernel=true in the API");
  return {};
}

/// Without a coordinator there is no task, and the command line has asked for consent itself.
result<void> check_consent_to_approval(const call& c, const std::string& circumstance) {
  if (!c.nodes.task())
    return {};
  return check_consent(c.nodes.task(),
                       {"This gives " + c.at("host") + " its keys " + circumstance});
}

async<bj::object> approve_at_node(const call& c, const bj::object& body) {
  CUSTOS_CO_TRY(const auto found, co_await examine_approval(c.nodes, c.at("host")));
  CUSTOS_CO_TRY(const auto node, found.node);
  CUSTOS_CO_TRY(const auto bodies, co_await approval_bodies(c, found, body));
  if (found.question.problem.empty()) { // Otherwise the node changes nothing, and reports why.
    CUSTOS_CO_CHECK(check_boot_is_named(c, found.question, body));
    CUSTOS_CO_CHECK(check_consent_to_approval(c, "with this boot"));
  }
  auto decided = co_await decide_at_node(c, node, "/approve", bodies);
  // A node that is cut off has changed nothing. The bodies name the boot, so another one approves
  // only the same.
  for (const auto& other : found.other_nodes) {
    if (decided || decided.failure().check != "cluster-no-quorum" || !found.is_node_current)
      break;
    if (auto again = co_await decide_at_node(c, other, "/approve", bodies))
      decided = std::move(again);
  }
  CUSTOS_CO_TRY(auto out, std::move(decided));
  const auto grants = protocol::encode(grants_of(found.question));
  out.insert(grants.begin(), grants.end());
  co_return out;
}

async<reply> approve_waiting_boot(const rooms& in, call& c, const bj::object& body) {
  auto approved = co_await approve_at_node(c, body);
  // Before a restart it was approved, and may have attested since.
  const bool was_cut_short =
      !approved && c.runs_again() && approved.failure().code == errc::not_found;
  if (!approved && !was_cut_short && approved.failure().reason != cause::boot_already_accepted)
    co_return approved.failure();
  const bool is_unchanged = !approved && !was_cut_short;
  auto answer = approved ? *std::move(approved) : bj::object();
  answer[name_of<&approval::host>] = c.at("host");
  if (is_unchanged)
    answer["unchanged"] = true;
  else
    record_approval(c, answer);
  co_await attest_now(in, c, answer);
  co_return answer;
}

error no_boot_to_reject(const approval_question& question) {
  const auto host = text::shell_operand(question.host);
  return make_error(errc::not_found,
                    "the nodes have verified no boot of " + question.host +
                        " that waits for a decision. If it waits for the approval of its TPM, "
                        "`custos host quarantine " +
                        host + " on` keeps it out of `approve --all`");
}

async<reply> reject_waiting_boot(call& c, bj::object body) {
  CUSTOS_CO_TRY(const bool can_reject, co_await c.nodes.has_version(cluster_version_boot_facts));
  if (!can_reject)
    co_return make_error(errc::unsupported, std::string(attestation::rejections_need_upgrade));
  CUSTOS_CO_TRY(const auto found, co_await examine_approval(c.nodes, c.at("host")));
  if (!found.node || found.question.boot.empty())
    co_return no_boot_to_reject(found.question);
  body.emplace("boot", found.question.boot);
  const std::vector<std::string> bodies(1, bj::serialize(body));
  CUSTOS_CO_TRY(auto answer, co_await decide_at_node(c, *found.node, "/reject", bodies));
  if (!found.question.change.empty())
    answer["change"] = found.question.change;
  c.note_changes({{"rejected_boot", nullptr, json::value_of(answer, "id")},
                  {"reason", nullptr, json::value_of(body, "reason")},
                  {"change", nullptr, json::value_of(answer, "change")}});
  co_return answer;
}

async<reply> approve_rollback(const rooms& in, call& c, const bj::object& body) {
  const std::vector<std::string> bodies(1, bj::serialize(body));
  CUSTOS_CO_TRY(const auto node, co_await node_with_last_verdict(c.nodes, c.at("host")));
  CUSTOS_CO_CHECK(check_consent_to_approval(c, "after its return to a snapshot"));
  auto approved = co_await decide_at_node(c, node, "/approve-rollback", bodies);
  // Before a restart it was approved, and may have attested since.
  if (!approved && !(c.runs_again() && approved.failure().code == errc::not_found))
    co_return approved.failure();
  auto answer = approved ? *std::move(approved) : bj::object();
  answer[name_of<&approval::host>] = c.at("host");
  co_await attest_now(in, c, answer);
  co_return answer;
}

/// As nodes name boots, so that it can be a part of a path.
result<void> check_boot_id(const call& c) {
  const auto id = c.at("boot");
  if (id.empty() || id.find_first_not_of("0123456789abcdef") != std::string::npos)
    return field_error(errc::invalid_argument, "boot", "expected the id of a boot, 16 hex digits");
  return {};
}

async<reply> withdraw(call& c) {
  c.note_change("approved_boot", bj::string(c.at("boot")), nullptr);
  const auto said = co_await withdraw_boot(c.nodes, c.at("host"), c.at("boot"));
  if (!said && !(c.runs_again() && said.failure().code == errc::not_found))
    co_return said.failure();
  co_return reply();
}

} // namespace

later<void> attest_now(const rooms& in, const call& c, bj::object& answer) {
  answer[name_of<&approval::attested>] = false;
  const auto host = trusted_host(*in.known, c.at("host"));
  if (!host) {
    answer[name_of<&approval::details>] =
        "it is in no trusted cluster of this coordinator, and attests when it is due";
    co_return;
  }
  const auto status = co_await attest_host(in, c, *host);
  answer[name_of<&approval::attested>] = status && status->state == "attested";
  const bool is_away = !status && (status.failure().code == errc::unavailable ||
                                   status.failure().code == errc::timeout);
  if (is_away) // That is usual for a host that waits in its initramfs.
    answer[name_of<&approval::details>] =
        "it is not connected now, and attests when it starts or next tries";
  else if (const auto why = status ? status->error : status.failure().message; !why.empty())
    answer[name_of<&approval::details>] = why;
}

void add_approval_operations(operations& to, const rooms& in, const std::string& host) {
  constexpr auto decides = or_operator(privilege::manage_trusted_hosts);
  to.read(
      {"GET", host + "/approval", "", privilege::read_trusted_hosts,
       "What an approval of the host's waiting boot would grant: its change, image and providers"},
      [](call& c) { return show_question(c); });
  to.change(
      {"POST", host + "/approve", "custos:Hosts.approve", decides,
       "Accepts the boot that a host was refused for, of this host alone, and lets it attest; "
       "with `change`, `image` or `boot`, only if it still has those; "
       "an unusual boot needs `boot` and ?unusual=true, and a rejected one also `overrule`",
       200, false},
      decision_body_of,
      [&in](call& c, const bj::object& body) { return approve_waiting_boot(in, c, body); });
  to.change(
      {"POST", host + "/reject", "custos:Hosts.reject", decides,
       "Rejects the host's waiting boot for a `reason`; with `boot`, only if that one still waits",
       200, false},
      decision_body_of, reject_waiting_boot);
  to.change({"POST", host + "/approve-rollback", "custos:Hosts.approveRollback",
             privilege::manage_trusted_hosts,
             "Accepts that a host has returned to a snapshot, and lets it attest; "
             "with `overrule`, even if a second machine has attested with its TPM",
             200, false},
            decision_body_of,
            [&in](call& c, const bj::object& body) { return approve_rollback(in, c, body); });
  to.change(
      {"DELETE", host + "/boots/{boot}", "custos:Hosts.withdraw", decides,
       "Withdraws a boot that is accepted of a host alone; tokens for it end at once"},
      [](const call& c) { return check_boot_id(c); }, withdraw);
}

} // namespace custos::coordinator

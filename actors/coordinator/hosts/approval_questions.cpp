#include "actors/coordinator/hosts/approval_questions.hpp"

#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/earlier/undescribed_approvals.hpp"
#include "actors/coordinator/fan_out/answered_document.hpp"
#include "actors/coordinator/hosts/judged_hosts.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "messages/protocol/attestation/change_facts.hpp"
#include "messages/protocol/attestation/refused_verdict.hpp"
#include "messages/protocol/attestation/unusual_boot.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

using protocol::approval_question;
using protocol::host_entry;
using protocol::node_question;

/// The entries of all nodes for one host.
struct host_at_nodes {
  std::vector<host_entry> entries; ///< Each has the id of its node.
  std::vector<std::string> silent;
  std::optional<host_entry> with_boot; ///< The newest entry of a node that keeps the boot.
  std::optional<past_boot> last_accepted;

  /// Returns the entry that has the host's last accepted boot. It is null if there is none, or if
  /// that node also keeps the waiting boot and has therefore compared the two itself.
  [[nodiscard]] const host_entry* other_accepting_entry() const {
    const auto found = std::ranges::find_if(entries, [this](const host_entry& one) {
      return last_accepted && one.last_accepted &&
             protocol::encode(*one.last_accepted) == protocol::encode(*last_accepted);
    });
    return found == entries.end() || (with_boot && found->node == with_boot->node) ? nullptr
                                                                                   : &*found;
  }
};

bool keeps_waiting_boot(const host_entry& entry) {
  return entry.evidence_kept.value_or(false) ||
         (entry.verdict && (!entry.verdict->next_boot.empty() || entry.rejection));
}

host_at_nodes gather_entries(const target_outcomes& answers) {
  host_at_nodes out;
  newest_hosts all;
  newest_hosts keeping;
  for (const auto& one : answers) {
    const auto answer = answered_object(one);
    if (!answer) {
      if (one.status != http_status_of(errc::not_found))
        out.silent.push_back(one.target);
      continue;
    }
    auto& entry = out.entries.emplace_back(protocol::decode<host_entry>(*answer));
    entry.node = one.target;
    all.add(one.target, *answer, judged_at(*answer));
    if (keeps_waiting_boot(entry))
      keeping.add(one.target, *answer, judged_at(*answer));
  }
  if (!all.all().empty())
    out.last_accepted =
        protocol::decode<host_entry>(all.completed(all.all().begin()->first)).last_accepted;
  if (!keeping.all().empty())
    out.with_boot = protocol::decode<host_entry>(keeping.all().begin()->second.second);
  return out;
}

result<member> node_keeping_boot(const cluster_nodes& nodes, const host_at_nodes& known,
                                 const target_outcomes& answers) {
  if (known.entries.empty())
    return nobody_knows(answers);
  if (!known.with_boot)
    return field_error(errc::not_found, "host",
                       "no node keeps what that host booted: let it attest again, with `custos "
                       "host attest`");
  return member_named(nodes.all(), known.with_boot->node);
}

/// Returns whether a node may have accepted another boot after `last`. Times have whole seconds.
bool may_know_later_boot(const host_entry& entry, const past_boot& last) {
  if (entry.last_attested == 0 || entry.last_attested < last.last_seen)
    return false;
  return !entry.last_accepted || entry.last_accepted->image != last.image;
}

std::vector<std::string> unsure_nodes_of(const host_at_nodes& known) {
  auto out = known.silent;
  const auto last = known.last_accepted.value_or(past_boot());
  for (const auto& entry : known.entries)
    if (may_know_later_boot(entry, last))
      out.push_back(entry.node);
  return out;
}

/// Returns the part of the first of these nodes that answers, or nullopt if it is of an earlier
/// release.
async<std::optional<node_question>> ask_for_part(const cluster_nodes& nodes,
                                                 std::vector<member> asked, std::string path) {
  http::call get("GET", std::move(path));
  const auto body = co_await nodes.calls().any(nodes.task(), std::move(asked), std::move(get));
  std::optional<node_question> out;
  if (!body && body.failure().code != errc::not_found)
    co_return body.failure();
  if (body)
    if (const auto answer = json::parsed_object(*body, node_answer_bytes_max))
      out = protocol::decode<node_question>(*answer);
  co_return out;
}

void add_node_part(approval_question& to, node_question part, const host_at_nodes& known) {
  to.boot = std::move(part.boot);
  to.next_boot = part.next_boot;
  to.problem = std::move(part.problem);
  to.covers = std::move(part.covers);
  to.rejected = std::move(part.rejected);
  to.unchecked_withdrawals = std::move(part.unchecked_withdrawals);
  if (part.other_rejected && part.other_rejected->since >= to.last_accepted)
    to.other_rejected = std::move(part.other_rejected);
  if (part.approved) {
    to.image = part.approved->image;
    to.image_name = part.approved->image_name;
  }
  if (!part.refusal)
    return;
  part.refusal->boot = part.facts;
  if (const auto* const accepting = known.other_accepting_entry();
      accepting != nullptr && !to.next_boot)
    attestation::compare_with_acceptance(*part.refusal, *known.last_accepted,
                                         accepting->lapse.has_value());
  to.change = std::move(part.refusal->change);
  to.change_facts = std::move(part.refusal->change_facts);
}

std::vector<std::string> gained_providers(const protocol::boot_access& after,
                                          const std::optional<protocol::boot_access>& before) {
  auto out = after.providers;
  if (before)
    std::erase_if(out, [&before](const std::string& provider) {
      return std::ranges::count(before->providers, provider) != 0;
    });
  return out;
}

/// Returns the access that the host had with its last accepted boot, or nullopt if it has none.
async<std::optional<protocol::boot_access>> access_before(const cluster_nodes& nodes,
                                                          const host_at_nodes& known,
                                                          const node_question& part,
                                                          const std::string& path) {
  const auto* const accepting = known.other_accepting_entry();
  if (accepting == nullptr)
    co_return part.accepted;
  CUSTOS_CO_TRY(const auto node, member_named(nodes.all(), accepting->node));
  std::vector<member> asked(1, node);
  CUSTOS_CO_TRY(const auto other, co_await ask_for_part(nodes, std::move(asked), path));
  co_return other.value_or(node_question()).accepted;
}

std::string why_image_is_unknown(const approval_question& question) {
  if (!question.unsure_nodes.empty())
    return "its last accepted boot is uncertain (" + text::joined(question.unsure_nodes) +
           " did not answer or did not record it)";
  if (!question.later_image.empty())
    return "it has a later approval for the image " + question.later_image;
  if (question.is_last_withdrawn)
    return "its last known boot is not accepted any more";
  return question.last_image.empty() ? "no node knows an accepted boot of it"
                                     : "the node that refused it runs an earlier release";
}

} // namespace

async<examined_approval> examine_approval(const cluster_nodes& nodes, std::string host,
                                          std::string query) {
  http::call get("GET", "/attestation/v1/hosts/" + host);
  const auto path = get.url + "/approval" + query;
  const auto answers = co_await nodes.ask_all(std::move(get));
  const auto known = gather_entries(answers);
  if (known.silent.size() == answers.size())
    co_return nobody_knows(answers);

  examined_approval out;
  auto& question = out.question;
  question.host = std::move(host);
  question.unsure_nodes = unsure_nodes_of(known);
  if (known.last_accepted) {
    question.last_image = known.last_accepted->image;
    question.last_accepted = known.last_accepted->last_seen;
    question.is_last_boot_lost = std::ranges::any_of(known.entries, [&](const host_entry& one) {
      return question.last_accepted < one.lost_until;
    });
  }
  out.node = node_keeping_boot(nodes, known, answers);
  for (const auto& entry : known.entries)
    if (known.with_boot && entry.node != known.with_boot->node && keeps_waiting_boot(entry))
      if (const result<member> other = member_named(nodes.all(), entry.node))
        out.other_nodes.push_back(*other);
  auto asked = out.node ? std::vector<member>(1, *out.node) : nodes.all();
  CUSTOS_CO_TRY(const auto part, co_await ask_for_part(nodes, std::move(asked), path));
  out.is_node_current = part.has_value();
  if (part)
    add_node_part(question, *part, known);
  else if (known.with_boot)
    describe_from_entry(question, *known.with_boot);
  if (!out.node)
    question.problem = out.node.failure().message;
  if (question.next_boot) { // The host runs its last accepted boot, and has announced this from it.
    question.unsure_nodes.clear();
    question.is_last_boot_lost = false;
  }
  if (part && part->approved) {
    CUSTOS_CO_TRY(const auto before, co_await access_before(nodes, known, *part, path));
    question.gains = gained_providers(*part->approved, before);
    if (before) {
      question.last_image = before->image_name; // An old record has only the image's object.
      question.is_last_withdrawn = before->is_withdrawn.value_or(false);
      question.later_image = before->later_image.value_or("");
    }
  }
  if (question.problem.empty())
    question.unusual = attestation::why_unusual(
        question, attestation::given_or_derived(question.change_facts, question.change));
  co_return out;
}

async<member> node_with_last_verdict(const cluster_nodes& nodes, std::string host) {
  http::call get("GET", "/attestation/v1/hosts/" + host);
  const auto answers = co_await nodes.ask_all(std::move(get));
  newest_hosts all;
  for (const auto& one : answers)
    if (const auto answer = answered_object(one))
      all.add(one.target, *answer, judged_at(*answer));
  if (all.all().empty())
    co_return nobody_knows(answers);
  co_return member_named(nodes.all(),
                         protocol::decode<host_entry>(all.all().begin()->second.second).node);
}

bool surely_keeps_image(const approval_question& question) {
  return !question.image.empty() && !question.moves_host() &&
         (question.next_boot || !question.is_last_image_uncertain());
}

operator_scope scope_of_operator(const approval_question& question,
                                 const std::vector<image_version>& enforced) {
  if (question.moves_host())
    return {"it would move from the image " + question.last_image + " to " + question.image_name};
  if (!question.unchecked_withdrawals.empty())
    return {"without a log, it may have the " + text::joined(question.unchecked_withdrawals) +
            " that the image has withdrawn"};
  if (surely_keeps_image(question))
    return {"", {question.image}};
  operator_scope out;
  for (const auto& one : enforced) {
    const auto& expected =
        question.last_image.empty() ? enforced.front().name : question.last_image;
    if (one.name != expected)
      return {"it might move to another image, since " + why_image_is_unknown(question)};
    if (question.image.empty() || one.object == question.image)
      out.images.push_back(one.object);
  }
  if (out.images.empty())
    out.obstacle = "no image is there to approve it for";
  return out;
}

async<operator_scope> find_operator_scope(const cluster_nodes& nodes,
                                          const approval_question& question) {
  std::vector<image_version> enforced;
  if (!question.moves_host() && !surely_keeps_image(question)) {
    http::call get("GET", "/attestation/v1/images");
    CUSTOS_CO_TRY(const auto body, co_await nodes.ask_one(std::move(get)));
    CUSTOS_CO_TRY(const auto list, json::parse_any(body, node_answer_bytes_max));
    if (!list.is_array())
      co_return make_error(errc::internal, "unexpected answer of a node: expected its images");
    for (const auto& item : list.get_array())
      if (const auto& image = json::object_in(item); !json::is_true(image, "audit_only"))
        enforced.push_back(version_in(json::text_of(image, "name"), image));
  }
  co_return scope_of_operator(question, enforced);
}

} // namespace custos::coordinator

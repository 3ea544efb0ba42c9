#include "cli/hosts/host_reject_command.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/commands.hpp"
#include "cli/hosts/approval_plan.hpp"
#include "cli/hosts/host_answers.hpp"
#include "messages/protocol/attestation/change_text.hpp"

namespace custos::cli {

namespace bj = boost::json;

namespace {

struct reject_arguments {
  std::string host, reason;
};

std::string rejection_sentences(const protocol::boot_rejection& done) {
  std::string out(attestation::split_change(done.change).description);
  out = done.host + ": " + out + (out.empty() ? "" : ". ");
  if (done.was_rejected)
    out += "It was rejected already, " +
           attestation::rejection_in_words({done.id, done.by, done.since, done.reason}) + ". ";
  else
    out += "Rejected. ";
  out += done.next_boot ? "The host keeps its keys until it reboots" : "The host stays refused";
  out += ", and `custos host approve --all` leaves this boot out. To shut the host out with any "
         "boot, run `custos host quarantine ";
  return text::printable(out + text::shell_operand(done.host) + " on`.");
}

result<bj::value> reject_host(session& s, const reject_arguments& a) {
  if (a.reason.size() > attestation::rejection_reason_bytes_max)
    return field_error(errc::invalid_argument, "--reason",
                       "expected at most " +
                           std::to_string(attestation::rejection_reason_bytes_max) +
                           " bytes, found " + std::to_string(a.reason.size()));
  CUSTOS_CHECK(s.fall_back_to_nodes());
  CUSTOS_TRY(const auto question, read_question(s, a.host));
  if (!question)
    return make_error(errc::unsupported,
                      "the coordinator runs an earlier release, which cannot reject boots. Upgrade "
                      "it, or use `custos host quarantine`");
  bj::object body;
  if (!a.reason.empty())
    body["reason"] = a.reason;
  CUSTOS_TRY(auto answer,
             s.ask("POST", below(judged_hosts(s), "/" + segment(a.host) + "/reject"), body));
  if (s.options().output == "json" || s.options().as_task)
    return answer;
  return bj::value(
      rejection_sentences(protocol::decode<protocol::boot_rejection>(json::object_in(answer))));
}

} // namespace

void add_host_reject_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "reject", "Refuse a host's waiting boot, so that `approve --all` leaves it out",
      reject_host);
  c->add_option("host", a.host, "Id of the host")->required();
  c->add_option("--reason", a.reason, "Why; it is shown to those who approve the host later");
}

} // namespace custos::cli

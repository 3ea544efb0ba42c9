#include "messages/checks.hpp"
#include "messages/subjects.hpp"
#include "runtime/host/consumer/agent_answers.hpp"
#include "runtime/host/consumer/commands.hpp"
#include "runtime/program/child_process.hpp"
#include "runtime/program/typed_token.hpp"

#include <boost/json.hpp>
#include <filesystem>
#include <iostream>
#include <unistd.h>

namespace custos::runtime {

namespace bj = boost::json;

namespace {

error explain_join_failure(error why) {
  why.message = without_subject(why.message, "/secret");
  if (why.check == checks::certificate_pin)
    why.message += ". If this token is from `custos server token`, it is for servers: a host needs "
                   "one from `custos host join-token`";
  return why;
}

/// Starts the packaged agent if root asks for its socket and that does not exist yet.
result<void> start_packaged_agent(const host::agent_address& agent) {
  std::error_code unreadable;
  if (::geteuid() != 0 || agent.socket != "/run/custos-host/agent.sock" || agent.wait_s != 0 ||
      std::filesystem::exists(agent.socket, unreadable) ||
      !std::filesystem::exists("/etc/custos/host.toml", unreadable))
    return {};
  return systemctl({"enable", "--now", "custos-host"});
}

bool is_attested_or_explained(json::object& answer) {
  const auto check = answer.string("check", 64);
  // On a terminal, the status itself names the next step.
  if (::isatty(STDOUT_FILENO) == 0 && check &&
      (*check == checks::ek_not_trusted || *check == checks::base_image))
    std::cerr << "custos-host: this host has joined, and waits for an administrator to run "
                 "`custos host approve`. For the first host of its kind, add --as-image NAME\n";
  if (const auto tpm = answer.string("tpm_fingerprint", 64); tpm && ::isatty(STDOUT_FILENO) == 0)
    std::cerr << "custos-host: its TPM has the fingerprint " << *tpm << "\n";
  return is_attested(answer);
}

} // namespace

result<int> join_cluster(const host::agent_address& agent, const join_options& o) {
  CUSTOS_TRY(const auto token, read_token_argument(o.token, token_use::host));
  CUSTOS_CHECK(start_packaged_agent(agent));
  bj::object question{{"op", "join"}, {"token", token}};
  if (!o.url.empty())
    question["url"] = o.url;
  auto joined = host::ask_agent(agent, question);
  if (!joined)
    return explain_join_failure(joined.failure());
  if (::isatty(STDERR_FILENO) != 0)
    std::cerr << "This host has joined the site.\n";
  else if (const auto cluster = joined->string("cluster", 1024))
    std::cerr << "custos-host: member of " << *cluster << "; attesting\n";
  return print_answer(agent.socket, "attest", is_attested_or_explained);
}

bool is_attested(json::object& answer) {
  const auto state = answer.string("state", 64);
  return state && *state == "attested";
}

} // namespace custos::runtime

#include "adapters/process/exit_codes.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "messages/protocol/gateway/next_boot_wire.hpp"
#include "runtime/host/consumer/agent_answers.hpp"
#include "runtime/host/consumer/commands.hpp"

#include <boost/json.hpp>
#include <filesystem>
#include <iostream>

namespace custos::runtime {

namespace {

struct announcing_host {
  std::string name;
  bool has_joined = false;
};

result<announcing_host> who_announces(const host::agent_address& agent) {
  CUSTOS_TRY(auto status, host::ask_status(agent.socket));
  CUSTOS_TRY(auto name, status.string("host", 1024));
  CUSTOS_TRY(const auto state, status.string("state", 64));
  return announcing_host{std::move(name), state != "unconfigured"};
}

std::string approval_of(const std::string& host) {
  return "After the reboot an administrator approves it with `custos host approve " +
         text::shell_operand(host) + "`.";
}

error not_announced(error why, const std::string& what_to_do) {
  why.message = "the next boot is not announced: " + why.message + ". " + what_to_do;
  return why;
}
constexpr const char* again = "Run `custos-host announce` before the reboot";

result<next_boot_answer> announce(const host::agent_address& agent, const announce_options& o,
                                  const std::string& host) {
  const auto next = o.predict();
  if (!next)
    return not_announced(next.failure(), approval_of(host)); // no second attempt tells more
  auto question = gateway::json_of(*next);
  question["op"] = "announce";
  auto answer = host::ask_agent(agent, question);
  if (!answer)
    return not_announced(answer.failure(), again);
  return gateway::read_next_boot_answer(*std::move(answer));
}

std::string sentence_of(const next_boot_answer& told, const std::string& host) {
  const auto detail = told.detail.empty() ? "" : ": " + text::printable(told.detail);
  if (told.accepted)
    return "The next boot is accepted" + detail + ".";
  if (told.waiting)
    return "The next boot needs approval" + detail +
           ". Before the reboot, an administrator runs `custos host approve " +
           text::shell_operand(host) + "`.";
  return "The next boot needs approval" + detail + ". " + approval_of(host);
}

result<int> announce_quietly(const host::agent_address& agent, const announce_options& o) {
  std::error_code failed;
  if (!std::filesystem::exists(agent.socket, failed))
    return exit_ok; // no agent runs
  const auto host = who_announces(agent);
  if (!host) {
    complain(not_announced(host.failure(), again));
    return exit_ok;
  }
  if (!host->has_joined)
    return exit_ok;
  const auto told = announce(agent, o, host->name);
  if (!told)
    complain(told.failure());
  else if (!told->accepted)
    std::cerr << "custos-host: " << sentence_of(*told, host->name) << "\n";
  return exit_ok;
}

} // namespace

result<int> announce_next_boot(const host::agent_address& agent, const announce_options& o) {
  if (o.quiet)
    return announce_quietly(agent, o);
  CUSTOS_TRY(const auto host, who_announces(agent));
  if (!host.has_joined)
    return make_error(errc::unavailable, "this host has not joined a site: `custos-host "
                                         "join TOKEN` lets it");
  CUSTOS_TRY(const auto told, announce(agent, o, host.name));
  std::cout << sentence_of(told, host.name) << "\n";
  return told.accepted ? exit_ok : exit_not_yet;
}

} // namespace custos::runtime

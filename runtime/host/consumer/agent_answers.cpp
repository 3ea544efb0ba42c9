#include "runtime/host/consumer/agent_answers.hpp"

#include "adapters/json/member.hpp"
#include "adapters/process/output.hpp"
#include "messages/checks.hpp"
#include "runtime/host/consumer/status_text.hpp"
#include "runtime/program/program.hpp"
#include "runtime/usage/refusal_text.hpp"

#include <iostream>
#include <unistd.h>

namespace custos::runtime {

int complain(const error& e) {
  auto shown = e;
  // Whether the gate or a new attestation meets the quarantine first is a matter of timing.
  if (e.check == checks::host_quarantined || e.check == checks::gate_host)
    shown.code = errc::forbidden;
  if (::isatty(STDERR_FILENO) != 0)
    shown.message = usage::plain_refusal(e.message);
  return complain("custos-host", shown);
}

result<int> print_answer(const std::string& socket, const char* op,
                         bool (*good)(json::object& answer)) {
  CUSTOS_TRY(const auto line, host::ask_plainly(host::agent_address{socket}, op));
  CUSTOS_TRY(auto answer, host::read_status(line));
  const auto document = as_text(line.reveal_secret());
  if (const auto shown = json::parsed_object(document); shown && ::isatty(STDOUT_FILENO) != 0)
    std::cout << (std::string_view(op) == "rewrap"
                      ? rewrap_in_words(*shown)
                      : status_in_words(*shown, system_clock_source()()));
  else
    print_document(document);
  return good(answer) ? exit_ok : exit_failure;
}

} // namespace custos::runtime

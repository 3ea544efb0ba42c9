// custos status: everything at a glance, and whether somebody has to do something.

#include "runtime/cli/commands.hpp"
#include "runtime/cli/status_lines.hpp"
#include "runtime/cli/terminal.hpp"
#include "runtime/program/output.hpp"

#include <boost/json.hpp>
#include <iostream>

namespace custos::cli {

namespace {

/// Ends with exit code 1 if anything needs somebody, whatever the format.
result<void> show_status(session& s) {
  CUSTOS_TRY(const auto answer, s.ask("GET", fixed("/api/custos/v1/overview")(s)));
  const auto* const overview = answer.if_object();
  if (overview == nullptr)
    return make_error(errc::malformed, "the coordinator answered without an overview");
  const auto lines = status_lines(*overview, runtime::system_clock_source()());
  if (s.options().output == "json")
    s.show(answer);
  else
    runtime::print_unfiltered(text_of_status(lines, this_terminal().colours));
  std::cout.flush();
  std::string troubled;
  for (const auto& line : lines)
    if (line.needs_somebody)
      troubled += (troubled.empty() ? "" : ", ") + line.subject;
  if (troubled.empty())
    return {};
  return make_error(errc::attestation_failed, "needs somebody: " + troubled);
}

} // namespace

void add_status_command(command_set& commands) {
  commands.command(commands.root(), "status",
                   "Show how nodes, hosts, key providers, certificates and backups stand; exit "
                   "code 1 if anything needs somebody",
                   show_status);
}

} // namespace custos::cli

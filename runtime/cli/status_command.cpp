// custos status: everything at a glance, and whether somebody has to do something.

#include "actors/protocol/overview.hpp"
#include "runtime/cli/commands.hpp"
#include "runtime/cli/status_lines.hpp"
#include "runtime/cli/terminal.hpp"
#include "runtime/program/output.hpp"

#include <boost/json.hpp>
#include <iostream>

namespace custos::cli {

namespace {

/// Without a coordinator no trusted cluster is known, so this counts all hosts that the nodes know.
result<boost::json::value> overview_from_nodes(session& s) {
  CUSTOS_TRY(const auto answer, s.ask("GET", std::string("/api/custos/v1/overview?hosts=false")));
  CUSTOS_TRY(const auto hosts, s.ask("GET", std::string("/api/custos/v1/hosts?limit=0")));
  auto out = protocol::decode<protocol::overview>(json::object_in(answer));
  out.trusted.push_back({"", json::object_of(json::object_in(hosts), "states"), {}});
  out.without_coordinator = true;
  return boost::json::value(protocol::encode(out));
}

/// Adds a line if there is more than one coordinator.
result<void> add_coordinators_line(session& s, std::vector<status_line>& lines) {
  const auto answer = s.ask("GET", std::string("/api/custos/v1/coordinators"));
  if (!answer) // An earlier release has no such route.
    return answer.failure().code == errc::not_found ? result<void>() : answer.failure();
  const auto& all = json::array_of(json::object_in(*answer), "coordinators");
  status_line line{"Coordinators", std::to_string(all.size()) + " in all"};
  for (const auto& item : all) {
    const auto& one = json::object_in(item);
    if (json::is_true(one, "active"))
      line.text += ", " + json::text_of(one, "name") + " is active";
    if (json::is_true(one, "answers"))
      continue;
    line.text += ", " + json::text_of(one, "name") + " is AWAY";
    line.needs_somebody = true;
    line.command = "custos coordinator list";
  }
  if (all.size() > 1)
    lines.push_back(std::move(line));
  return {};
}

/// Ends with exit code 1 if anything needs somebody, whatever the format.
result<void> show_status(session& s) {
  CUSTOS_CHECK(s.fall_back_to_nodes());
  CUSTOS_TRY(const auto answer, s.uses_nodes() ? overview_from_nodes(s)
                                               : s.ask("GET", fixed("/api/custos/v1/overview")(s)));
  const auto* const overview = answer.if_object();
  if (overview == nullptr)
    return make_error(errc::malformed, "the coordinator answered without an overview");
  auto lines = status_lines(*overview, runtime::system_clock_source()());
  if (!s.uses_nodes())
    CUSTOS_CHECK(add_coordinators_line(s, lines));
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
  return make_error(errc::attestation_failed, "needs attention: " + troubled);
}

} // namespace

void add_status_command(command_set& commands) {
  commands.command(commands.root(), "status",
                   "Show the status of nodes, hosts, key providers, certificates and backups; exit "
                   "code 1 if anything needs attention",
                   show_status);
}

} // namespace custos::cli

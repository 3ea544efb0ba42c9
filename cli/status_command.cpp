// custos status: everything at a glance, and whether somebody has to do something.

#include "adapters/crypto/undated.hpp"
#include "adapters/process/output.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/commands.hpp"
#include "cli/disaster/recovery_setup.hpp"
#include "cli/earlier/missing_routes.hpp"
#include "cli/readable.hpp"
#include "cli/rekey/rekey_command.hpp"
#include "cli/status_lines.hpp"
#include "cli/terminal.hpp"
#include "messages/protocol/overview.hpp"
#include "runtime/program/certificate_file.hpp"

#include <boost/json.hpp>
#include <filesystem>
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

/// Adds a line if there is more than one coordinator. A terminal shows it only if one is away.
result<void> add_coordinators_line(session& s, std::vector<status_line>& lines) {
  CUSTOS_TRY(const auto group, or_empty_without_route(read_coordinators(s)));
  const auto& all = group.coordinators;
  status_line line{"Coordinators", std::to_string(all.size()) + " in all"};
  for (const auto& one : all) {
    if (one.active)
      line.text += ", " + one.name + " is active";
    if (one.answers)
      continue;
    line.text += ", " + one.name + " is AWAY";
    line.needs_somebody = true;
    line.command = "custos coordinator list";
  }
  if (all.size() > 1 && (line.needs_somebody || !is_for_people(s)))
    lines.push_back(std::move(line));
  return {};
}

/// Adds the caller's own certificate, which the nodes may never have seen, to an overview.
result<void> add_own_certificate(const session& s, boost::json::object& overview) {
  auto* const listed = overview.if_contains(protocol::name_of<&protocol::overview::certificates>);
  // A pipe has been read to its end already.
  std::error_code unreadable;
  if (listed == nullptr || !listed->is_array() ||
      !std::filesystem::is_regular_file(s.options().certificate, unreadable))
    return {};
  CUSTOS_TRY(const auto pem, runtime::read_certificate_file(s.options().certificate));
  CUSTOS_TRY(const auto chain, crypto::certificates_from_pem(as_bytes(pem)));
  const auto& own = chain.front();
  const auto is_own = [&own](const boost::json::value& item) {
    const auto one = protocol::decode<protocol::certificate_overview>(json::object_in(item));
    return one.name == own.common_name() && one.ends == own.not_after();
  };
  if (!crypto::is_undated(own) && std::ranges::none_of(listed->get_array(), is_own))
    listed->get_array().push_back(protocol::encode(protocol::certificate_overview{
        "administrator", "your own", {}, own.not_after(), "custos login"}));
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
  auto with_own = *overview;
  CUSTOS_CHECK(add_own_certificate(s, with_own));
  auto lines = status_lines(with_own, runtime::system_clock_source()(), is_for_people(s));
  if (!s.uses_nodes()) {
    CUSTOS_CHECK(add_coordinators_line(s, lines));
    if (auto rekey = rekey_status_line(s))
      lines.push_back(*std::move(rekey));
    if (auto secret = recovery_status_line(s))
      lines.push_back(*std::move(secret));
  }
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
  commands.command(
      commands.root(), "status",
      "Show the status of servers, hosts, key providers, certificates and backups; exit "
      "code 1 if anything needs attention",
      show_status);
}

} // namespace custos::cli

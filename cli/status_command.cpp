// custos status: everything at a glance, and whether somebody has to do something.

#include "actors/coordinator/status/finding_kinds.hpp"
#include "actors/coordinator/status/site_findings.hpp"
#include "adapters/crypto/undated.hpp"
#include "adapters/process/output.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/earlier/stored_secrets.hpp"
#include "cli/earlier/unjudged_overview.hpp"
#include "cli/readable.hpp"
#include "cli/rekey/rekey_command.hpp"
#include "cli/status_check.hpp"
#include "cli/status_lines.hpp"
#include "cli/terminal.hpp"
#include "runtime/program/certificate_file.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>
#include <iostream>

namespace custos::cli {

namespace {

struct status_arguments {
  bool checks = false;
  std::vector<std::string> ignored;
};

struct judged_site {
  boost::json::object answer; ///< As it came, because a later release may have more members.
  protocol::overview site;
};

/// Without a coordinator no trusted cluster is known, so this counts all hosts that the nodes know.
result<boost::json::value> overview_from_nodes(session& s) {
  CUSTOS_TRY(const auto answer, s.ask("GET", std::string("/api/custos/v1/overview?hosts=false")));
  CUSTOS_TRY(const auto hosts, s.ask("GET", std::string("/api/custos/v1/hosts?limit=0")));
  auto out = protocol::decode<protocol::overview>(json::object_in(answer));
  out.trusted.push_back({"", json::object_of(json::object_in(hosts), "states"), {}});
  out.without_coordinator = true;
  out.without_hosts.reset();
  out.findings = coordinator::findings_of_site(out, runtime::system_clock_source()());
  return boost::json::value(protocol::encode(out));
}

/// Adds the caller's own certificate, which the nodes may never have seen, to an overview. Returns
/// whether it was missing.
result<bool> add_own_certificate(const session& s, protocol::overview& site) {
  // A pipe has been read to its end already.
  std::error_code unreadable;
  if (!site.certificates || !std::filesystem::is_regular_file(s.options().certificate, unreadable))
    return false;
  CUSTOS_TRY(const auto pem, runtime::read_certificate_file(s.options().certificate));
  CUSTOS_TRY(const auto chain, crypto::certificates_from_pem(as_bytes(pem)));
  const auto& own = chain.front();
  const auto is_own = [&own](const protocol::certificate_overview& one) {
    return one.name == own.common_name() && one.ends == own.not_after();
  };
  if (crypto::is_undated(own) || std::ranges::any_of(*site.certificates, is_own))
    return false;
  site.certificates->push_back({"administrator", "your own", {}, own.not_after(), "custos login"});
  return true;
}

/// Judges one topic again, after this machine has added a fact that the coordinator cannot know.
void judge_again(protocol::overview& site, std::string_view topic) {
  const auto is_of_topic = [topic](const protocol::finding& one) { return one.topic == topic; };
  std::erase_if(*site.findings, is_of_topic);
  std::ranges::copy_if(coordinator::findings_of_site(site, runtime::system_clock_source()()),
                       std::back_inserter(*site.findings), is_of_topic);
  coordinator::sort_findings(*site.findings);
}

result<judged_site> read_judged_site(session& s) {
  CUSTOS_CHECK(s.fall_back_to_nodes());
  CUSTOS_TRY(const auto answer, s.uses_nodes() ? overview_from_nodes(s)
                                               : s.ask("GET", fixed("/api/custos/v1/overview")(s)));
  if (!answer.is_object())
    return make_error(errc::malformed, "the coordinator answered without an overview");
  judged_site out{answer.get_object(), protocol::decode<protocol::overview>(answer.get_object())};
  auto& site = out.site;
  if (!site.findings) {
    CUSTOS_CHECK(complete_earlier_overview(s, site));
    site.findings = coordinator::findings_of_site(site, runtime::system_clock_source()());
  }
  CUSTOS_TRY(const bool has_own_certificate, add_own_certificate(s, site));
  if (has_own_certificate)
    judge_again(site, "Certificates");
  if (site.daily_backups && correct_secret_places(s, *site.daily_backups))
    judge_again(site, "Backup secret");
  auto& listed = out.answer[protocol::name_of<&protocol::overview::findings>].emplace_array();
  for (const auto& one : *site.findings)
    listed.push_back(protocol::encode(one));
  return out;
}

/// Ends with the exit code of a Nagios plug-in, even if the site cannot be asked.
result<void> check_site(session& s, const std::vector<std::string>& ignored) {
  const auto judged = read_judged_site(s);
  const auto verdict = judged ? verdict_of_check(*judged->site.findings, ignored)
                              : verdict_of_failure(complaint_of(judged.failure()));
  if (judged && s.options().output == "json")
    s.show(judged->answer);
  else if (s.options().output == "json")
    s.warn(complaint_of(judged.failure()));
  else
    runtime::print_unfiltered(verdict.text);
  s.set_exit_code(verdict.exit_code);
  return {};
}

/// Fails with the codes of the findings that need attention, if there are any.
result<void> require_health(const std::vector<protocol::finding>& found,
                            const std::vector<std::string>& ignored) {
  std::vector<std::string> codes;
  for (const auto& one : found)
    if (coordinator::needs_attention(one, ignored) && !std::ranges::contains(codes, one.code))
      codes.push_back(one.code);
  if (codes.empty())
    return {};
  return make_error(errc::attestation_failed,
                    "needs attention: " + text::printable(text::joined(codes)));
}

/// Ends with exit code 1 if anything needs attention, whatever the format.
result<void> show_status(session& s, const status_arguments& a) {
  // This is no usage error, because a coordinator of another release may have the code.
  for (const auto& code : a.ignored)
    if (coordinator::finding_kind_of(code) == nullptr)
      s.warn("--ignore: this release has no finding \"" + code + "\". Check its spelling");
  if (a.checks)
    return check_site(s, a.ignored);
  CUSTOS_TRY(const auto judged, read_judged_site(s));
  const bool is_rekeying = std::ranges::any_of(
      judged.site.trust_authority, [](const auto& one) { return one.is_rekeying == true; });
  const auto lines = status_lines(judged.site, runtime::system_clock_source()(), is_for_people(s),
                                  is_rekeying ? rekey_status_line(s) : std::nullopt, a.ignored);
  if (s.options().output == "json")
    s.show(judged.answer);
  else
    runtime::print_unfiltered(text_of_status(lines, this_terminal().colours));
  std::cout.flush();
  return require_health(*judged.site.findings, a.ignored);
}

} // namespace

void add_status_command(command_set& commands) {
  const auto [c, a] = commands.command(
      commands.root(), "status",
      "Show the status of servers, hosts, key providers, certificates and backups; exit "
      "code 1 if anything needs attention",
      show_status);
  c->add_flag("--check", a.checks,
              "Print the findings and exit like a Nagios plug-in: 0 OK, 1 warning, 2 critical, 3 "
              "unknown");
  c->add_option("--ignore", a.ignored,
                "Codes of findings that are shown but do not count, such as hosts-away")
      ->delimiter(',');
}

} // namespace custos::cli

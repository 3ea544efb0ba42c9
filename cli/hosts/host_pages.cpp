#include "cli/hosts/host_pages.hpp"

#include "actors/coordinator/hosts/boot_reports.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "cli/commands.hpp"
#include "cli/earlier/missing_facts.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/warn.hpp"
#include "messages/protocol/host_documents.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace custos::cli {

namespace bj = boost::json;
using host_row = coordinator::listed_host;

namespace {

bool is_selected(const host_row& host, const host_selection& wanted) {
  return (wanted.states.empty() && !wanted.boot_problems) ||
         std::ranges::find(wanted.states, host.state) != wanted.states.end() ||
         (wanted.boot_problems && !boot_problem_of(host).empty());
}

result<std::vector<host_row>> ask_every_host(session& s, const result<verdict_list>& judged,
                                             const host_selection& wanted) {
  CUSTOS_TRY(const auto statuses, host_statuses(s));
  if (!judged && judged_hosts(s))
    warn("The nodes' verdicts cannot be read, so no host is confirmed as attested: " +
         complaint_of(judged.failure()));
  std::vector<host_row> out;
  for (auto& state : coordinator::host_states(statuses, judged ? judged->hosts : bj::object(),
                                              judged || judged_hosts(s))) {
    auto report = coordinator::boot_report_of(statuses, state);
    host_row host{std::move(state), "", "", std::move(report)};
    if (out.size() < wanted.hosts_max && is_selected(host, wanted))
      out.push_back(std::move(host));
  }
  return out;
}

void warn_of_missing_node(const std::string& node_and_reason) {
  warn("The verdicts of a node are missing: " + node_and_reason);
}

bool filters_boots(const host_selection& wanted) {
  return !wanted.boot.empty() || wanted.only_unknown_boots;
}

std::string number_of_hosts(std::size_t count) {
  return std::to_string(count) + (count == 1 ? " host" : " hosts");
}

void warn_of_unknown_boots(std::size_t count) {
  if (count != 0)
    warn("this leaves out " + number_of_hosts(count) +
         " for which these facts are unknown. Add --unknown to list them");
}

void report_doubtful_boots(const session& s, const bj::object& page, const host_selection& wanted) {
  if (wanted.only_unknown_boots)
    return;
  warn_of_unknown_boots(static_cast<std::size_t>(json::number_of(page, "unknown_boots")));
  if (const auto count = json::number_of(page, "claimed_boots"); count != 0)
    s.say("For " + number_of_hosts(static_cast<std::size_t>(count)) +
          ", the filter compared a name that the TPM does not prove. For proof, filter by a digest "
          "from `custos host show`.");
}

/// Each page continues after the last host of the one before. So a host can be missed or repeated
/// only if its own state changes meanwhile.
result<std::vector<host_row>> read_listing(session& s, const host_selection& wanted) {
  CUSTOS_TRY(const auto authority, s.cluster(cluster_kind::trust_authority));
  const auto trusted = s.cluster(cluster_kind::trusted);
  if (!trusted && !s.uses_nodes())
    return trusted.failure();
  auto path = "/api/custos/v1/hosts?patience-ms=3000&limit=" +
              std::to_string(coordinator::listed_hosts_max);
  if (!wanted.boot_problems)
    for (const auto& state : wanted.states)
      path += "&state=" + state;
  path += attestation::parameters_of(wanted.boot);
  path += wanted.only_unknown_boots ? "&boot=unknown" : "";
  std::vector<host_row> out;
  for (std::string next;;) {
    const auto answer = s.ask("GET", path + next);
    if (!answer)
      return filters_boots(wanted) ? explain_missing_filter(answer.failure()) : answer.failure();
    const auto& page = json::object_in(*answer);
    if (!json::value_of(page, "hosts").is_array())
      return make_error(errc::malformed, "the coordinator answered without a list of hosts");
    if (next.empty()) {
      std::ranges::for_each(json::texts_of(page, "details"), warn_of_missing_node);
      report_doubtful_boots(s, page, wanted);
    }
    const auto& hosts = json::array_of(page, "hosts");
    for (const auto& item : hosts) {
      auto host = coordinator::listed_host_of(json::object_in(item));
      next = "&max-age-s=600&after=" + segment(host.host) + "&after-state=" + segment(host.state);
      const bool is_ours =
          segment(host.authority) == authority || (trusted && segment(host.cluster) == *trusted);
      if (is_ours && is_selected(host, wanted))
        out.push_back(std::move(host));
      if (out.size() == wanted.hosts_max)
        return out;
    }
    if (hosts.size() < coordinator::listed_hosts_max)
      return out;
  }
}

/// Only the listing can filter by boots, but the hosts' own answers have the current states.
result<std::vector<host_row>> filter_few_hosts(session& s, const result<verdict_list>& judged,
                                               host_selection wanted) {
  CUSTOS_TRY(const auto matching,
             read_listing(s, {{}, false, SIZE_MAX, wanted.boot, wanted.only_unknown_boots}));
  std::set<std::string_view> names;
  for (const auto& host : matching)
    names.insert(host.host);
  const auto hosts_max = std::exchange(wanted.hosts_max, SIZE_MAX);
  CUSTOS_TRY(auto out, ask_every_host(s, judged, wanted));
  std::erase_if(out, [&names](const host_row& host) { return !names.contains(host.host); });
  if (!wanted.only_unknown_boots)
    warn_of_unknown_boots(std::erase_if(out, [](const host_row& host) { return !host.running; }));
  out.resize(std::min(out.size(), hosts_max));
  return out;
}

} // namespace

std::string boot_problem_of(const host_row& host) {
  const auto& report = host.boot_check;
  if (!report || (report->comes_back == "yes" && report->problem.empty()))
    return {};
  const std::string answer = report->comes_back == "yes"  ? "would come back, but "
                             : report->comes_back == "no" ? "would not come back: "
                                                          : "may not come back: ";
  return answer + text::printable(report->problem);
}

result<std::vector<host_row>> read_hosts(session& s, const host_selection& wanted) {
  if (s.uses_nodes())
    return read_listing(s, wanted);
  const auto judged = read_verdicts(s, false, true);
  if (judged && judged->is_large_fleet)
    return read_listing(s, wanted);
  if (!judged && !s.refused_by_server() && passes(judged.failure()))
    return judged.failure(); // The coordinator itself does not answer.
  if (filters_boots(wanted))
    return filter_few_hosts(s, judged, wanted);
  if (judged)
    std::ranges::for_each(judged->missing, warn_of_missing_node);
  return ask_every_host(s, judged, wanted);
}

} // namespace custos::cli

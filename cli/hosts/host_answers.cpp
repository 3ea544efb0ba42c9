#include "cli/hosts/host_answers.hpp"

#include "actors/coordinator/hosts/boot_words.hpp"
#include "adapters/json/member.hpp"
#include "adapters/process/output.hpp"
#include "cli/commands.hpp"
#include "cli/hosts/host_pages.hpp"
#include "cli/hosts/host_table.hpp"
#include "messages/protocol/host_documents.hpp"

#include <algorithm>

namespace custos::cli {

namespace bj = boost::json;
using protocol::host_page;
using protocol::name_of;

namespace {

constexpr int hosts_per_page = 1000;
/// Hosts and nodes that take longer are away, for whoever looks at all of them.
constexpr std::string_view not_for_long = "&patience-ms=1000";

} // namespace

result<std::string> judged_hosts(session& s) {
  return below(own_authority(s), "/attestation/hosts");
}

result<std::string> trusted_hosts(session& s) {
  return below(cluster_path(s, cluster_kind::trusted), "/members");
}

result<bj::object> host_statuses(session& s) {
  CUSTOS_TRY(auto answer, s.ask("GET", below(cluster_path(s, cluster_kind::trusted),
                                             "/status?" + std::string(not_for_long.substr(1)))));
  if (!answer.is_object())
    return make_error(errc::malformed, "the coordinator answered without a status");
  return std::move(answer.get_object());
}

result<verdict_list> read_verdicts(session& s, bool waits, bool only_few) {
  CUSTOS_TRY(const auto path, judged_hosts(s));
  verdict_list out;
  std::string after;
  for (;;) {
    CUSTOS_TRY(const auto page,
               s.ask("GET", path + "?limit=" + std::to_string(hosts_per_page) +
                                (after.empty() ? "" : "&after=" + segment(after)) +
                                std::string(waits ? std::string_view() : not_for_long)));
    for (const auto& node : json::array_of(json::object_in(page), name_of<&host_page::details>))
      out.missing.insert(json::text_of(json::object_in(node), "default_message"));
    if (only_few && after.empty() && json::is_true(json::object_in(page), "is_large_fleet")) {
      out.is_large_fleet = true;
      return out;
    }
    const auto* const list = member_of(page, name_of<&host_page::hosts>);
    if (list == nullptr || !list->is_array())
      return make_error(errc::malformed, "the coordinator answered without a list of hosts");
    for (const auto& item : list->get_array()) {
      CUSTOS_TRY(after, needed_text(item, name_of<&protocol::host_entry::host>,
                                    "the coordinator answered with a host without id"));
      out.hosts[after] = item;
    }
    if (list->get_array().size() < static_cast<std::size_t>(hosts_per_page))
      return out;
  }
}

result<bj::object> verdicts(session& s) {
  CUSTOS_TRY(auto all, read_verdicts(s, false));
  return std::move(all.hosts);
}

result<std::vector<coordinator::host_state>> known_hosts(session& s) {
  CUSTOS_TRY(auto hosts, read_hosts(s, {}));
  return std::vector<coordinator::host_state>(std::move_iterator(hosts.begin()),
                                              std::move_iterator(hosts.end()));
}

void show_hosts(const session& s, const std::vector<coordinator::host_state>& hosts) {
  if (s.options().output == "json")
    return s.show(coordinator::json_of(hosts));
  if (hosts.empty())
    return s.say("There are no such hosts. To add one, run `custos host join-token`.");
  runtime::print_unfiltered(table_of(hosts, runtime::system_clock_source()(), this_terminal()));
  const auto claims_kernel = [](const coordinator::host_state& host) {
    const auto* const kernel = coordinator::summary_fact(host.running, "kernel");
    return kernel != nullptr && coordinator::is_claimed(*kernel);
  };
  if (this_terminal().is_attached && std::ranges::any_of(hosts, claims_kernel))
    s.say("* The host claims this name. Its TPM proves only the kernel's digest.");
}

} // namespace custos::cli

#include "cli/impact/host_exclusion_commands.hpp"

#include "adapters/json/member.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "cli/warn.hpp"
#include "messages/protocol/decoded.hpp"
#include "messages/protocol/key_listing.hpp"

namespace custos::cli {

namespace bj = boost::json;

namespace {

struct exclusion_arguments {
  std::string host;
  std::string state = "on";
  std::optional<std::string> reason;
};

/// Returns " It has 3 keys (2 disk, 1 root)." The text is empty if the register cannot be read,
/// which must not prevent shutting a host out.
std::string held_keys(session& s, const std::string& host) {
  const auto page = protocol::decoded<protocol::key_page>(
      s.ask("GET", below(own_authority(s), "/kms/keys?limit=1&host=" + segment(host))));
  if (!page || !page->complete)
    return "";
  const auto total = page->total;
  if (total == 0)
    return " The register has no keys under this name.";
  std::vector<std::string> kinds;
  for (const auto& [kind, count] : page->kinds)
    kinds.push_back(bj::serialize(count) + " " + text::printable(kind));
  return " It has " + std::to_string(total) + (total == 1 ? " key (" : " keys (") +
         text::joined(kinds) + "); see `custos key list --host " + text::shell_word(host) + "`.";
}

result<bj::value> set_quarantine(session& s, const exclusion_arguments& a) {
  const bool is_on = a.state == "on";
  if (!is_on && a.reason) // As in `--reason carried off`.
    return field_error(errc::invalid_argument, "--reason",
                       "the word off ends a quarantine, which takes no reason. If it is a part of "
                       "the reason, put the reason in quotes");
  CUSTOS_CHECK(s.fall_back_to_nodes());
  bj::object body{{"quarantined", is_on}};
  if (a.reason && !a.reason->empty())
    body["reason"] = *a.reason;
  const auto path = below(judged_hosts(s), "/" + segment(a.host) + "/quarantine");
  if (s.options().as_task)
    return s.ask("PUT", path, body);
  auto answer = s.ask_and_warn("PUT", path, body);
  if (!answer && is_on && passes(answer.failure()))
    s.warn(a.host + " may still get keys. If most servers are lost, run `custos recover` on the "
                    "last one first");
  CUSTOS_TRY(const bool is_everywhere, std::move(answer));
  if (is_on && !is_everywhere)
    s.set_exit_code(runtime::exit_not_yet);
  if (s.options().output == "json")
    return bj::value();
  s.say(is_on ? a.host + " is in quarantine and gets no keys" +
                    (is_everywhere ? "." : " from the other nodes.") + held_keys(s, a.host)
              : a.host + " is not in quarantine now.");
  return bj::value();
}

std::string removal_sentences(const std::string& host, const bj::object& answer) {
  auto out = host + " was removed";
  const auto clusters = json::texts_of(answer, "quarantined_in");
  out += clusters.empty() ? ". No trust authority of this coordinator has put it in quarantine."
                          : ", and is in quarantine in " + text::joined(clusters) + ".";
  if (!json::is_true(answer, "stripped"))
    out += "\nIt keeps its settings: " + text::printable(json::text_of(answer, "details"));
  return out;
}

/// Returns whether the inventory does not have the host, and the nodes know it as removed.
bool was_removed(session& s, const std::string& host) {
  const auto cluster = cluster_path(s, cluster_kind::trusted);
  const auto members = cluster ? read_members(s, *cluster) : cluster.failure();
  if (!members || std::ranges::contains(*members, host, &protocol::inventory_member::id))
    return false;
  if (const auto entry = s.ask("GET", below(judged_hosts(s), "/" + segment(host))))
    return json::is_true(json::object_in(*entry), "removed");
  // A host that was never bound leaves only a quarantine.
  const auto all = s.ask("GET", below(own_authority(s), "/configuration/quarantines"));
  return all && all->is_array() &&
         std::ranges::any_of(all->get_array(), [&host](const bj::value& one) {
           return text_in(one, "name") == host &&
                  json::is_true(json::object_of(json::object_in(one), "object"), "removed");
         });
}

result<bj::value> remove_host(session& s, const exclusion_arguments& a) {
  CUSTOS_TRY(const auto path, below(trusted_hosts(s), "/" + segment(a.host)));
  if (was_removed(s, a.host)) {
    s.say(a.host + " has been removed already.");
    return bj::value();
  }
  if (!s.options().yes && can_prompt(s) && !lacks_privilege(s, "TrustedAdmin.ManageTrustedHosts"))
    s.say("You are about to remove " + a.host + "." + held_keys(s, a.host));
  CUSTOS_TRY(auto answer, s.ask("DELETE", path));
  // These name the nodes that may still serve the host.
  for (const auto& warning : json::texts_of(json::object_in(answer), "warnings")) {
    s.set_exit_code(runtime::exit_not_yet);
    if (s.remarks().is_new(warning))
      warn(warning);
  }
  if (!answer.is_object() || !is_for_people(s))
    return answer;
  return bj::value(removal_sentences(a.host, answer.get_object()));
}

} // namespace

void add_host_exclusion_commands(command_set& commands, CLI::App* group) {
  const auto [quarantine, q] = commands.command(
      group, "quarantine", "Refuse tokens and keys to a host until the quarantine is lifted",
      set_quarantine);
  quarantine->add_option("host", q.host, "Its id")->required();
  add_choice(quarantine, "state", q.state, {"on", "off"}, "on (the default) or off");
  quarantine->add_option("--reason", q.reason, "Reason for a new quarantine, for the audit log");
  add_yes_flag(quarantine);

  const auto [remove, r] = commands.command(
      group, "remove", "Remove a host for good. Its TPM stays shut out", remove_host);
  remove->add_option("host", r.host, "Its id")->required();
  add_yes_flag(remove);
}

} // namespace custos::cli

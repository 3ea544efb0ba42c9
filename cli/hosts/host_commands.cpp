// custos host: hosts of the trusted cluster, as they see themselves and as the nodes judge them.

#include "actors/coordinator/hosts/boot_words.hpp"
#include "actors/coordinator/hosts/host_states.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/commands.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/hosts/host_attest_command.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "cli/setup/setup_commands.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/attestation/change_words.hpp"
#include "messages/protocol/host_documents.hpp"
#include "messages/protocol/host_report.hpp"
#include "messages/protocol/token_requests.hpp"
#include "runtime/usage/nearest.hpp"
#include "runtime/usage/refusal_text.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// What hosts say of themselves, and beside it what the nodes say, where this coordinator knows a
/// trust authority cluster at all.
result<bj::object> detailed_statuses(session& s) {
  CUSTOS_TRY(auto hosts, host_statuses(s));
  const auto judged = verdicts(s);
  const bool has_authority = judged || judged_hosts(s);
  for (auto& [name, host] : hosts) {
    if (!host.is_object())
      continue;
    host.get_object().erase(
        protocol::name_of<&protocol::member_status::silent_since>); // `custos host list` has it
    if (const auto* const one = judged ? judged->if_contains(name) : nullptr)
      if (const auto* const verdict =
              member_of(*one, protocol::name_of<&protocol::host_entry::verdict>))
        host.get_object()["verdict"] = *verdict;
    const auto entry = judged ? json::object_of(*judged, name) : bj::object();
    const auto state = coordinator::state_of_host(
        name, host.get_object(), protocol::decode<protocol::host_entry>(entry), has_authority);
    host.get_object()["state"] = state.state;
    host.get_object()["why"] = state.why;
    coordinator::add_boot_details(host.get_object(), state);
  }
  return hosts;
}

/// Returns whether a member of a verdict only repeats one of its sentences as data.
bool is_for_programs(std::string_view member) {
  return member == protocol::name_of<&host_verdict::cause> ||
         member == protocol::name_of<&host_verdict::change_facts> ||
         member == protocol::name_of<&host_verdict::granted_again>;
}

/// Returns a host's entry without the members that only programs read.
bj::value without_program_members(bj::value entry) {
  for (const auto* const name : {"status", "verdict"}) {
    if (!json::value_of(json::object_in(entry), name).is_object())
      continue;
    bj::object shown;
    for (const auto& member : entry.at(name).get_object())
      if (!is_for_programs(member.key()))
        shown[member.key()] = member.value();
    entry.at(name) = std::move(shown);
  }
  return entry;
}

result<bj::value> show_verdict(session& s, const std::string& host) {
  CUSTOS_TRY(auto entry, s.ask("GET", below(judged_hosts(s), "/" + segment(host))));
  if (s.options().output == "json" || !entry.is_object())
    return entry;
  using protocol::host_entry;
  using protocol::name_of;
  // `custos host show` has the facts.
  for (const auto name : {name_of<&host_entry::boot>, name_of<&host_entry::last_accepted>,
                          name_of<&host_entry::running>, name_of<&host_entry::next_boot_facts>})
    entry.get_object().stable_erase(name);
  return without_program_members(std::move(entry));
}

/// Returns one host's state, followed by the times and remarks that its report and verdict add.
bj::object host_overview(const std::string& host, const bj::object& answer) {
  const auto& report = json::object_of(answer, "status");
  const auto& verdict = json::object_of(answer, "verdict");
  bj::object out{{"host", host},
                 {"state", json::text_of(answer, "state")},
                 {"problem", json::text_of(answer, "why")}};
  const bool is_decided = answer.contains("quarantine") || answer.contains("rejection");
  if (const auto why = json::text_of(report, "error"); !why.empty() && !is_decided)
    out["problem"] = runtime::usage::plain_refusal(why);
  if (const auto* const kernel = json::value_of(answer, "kernel").if_object()) {
    const auto fact = protocol::decode<boot_fact>(*kernel);
    out["kernel"] =
        coordinator::name_of_fact(fact) + (coordinator::is_claimed(fact) ? " (claimed)" : "");
  }
  if (const auto* const arguments = json::value_of(answer, "arguments").if_object())
    out["compared with its image"] =
        attestation::phrase_of(protocol::decode<changed_part>(*arguments)) +
        (answer.contains("claims_arguments") ? " (claimed)" : "");
  for (const auto* const name : {"check", "image", "last_attested", "token_expires", "next_attempt",
                                 "notice", "boot_check", "rewrap"})
    out[name] = json::value_of(report, name);
  // The nodes' verdict is shown even if the host claims something else.
  auto& judged = out["verdict of the nodes"].emplace_object();
  for (const auto& member : verdict)
    if (member.key() != "pcr" && member.key() != "event" && !is_for_programs(member.key()) &&
        (member.key() != "message" || !verdict.contains("change")))
      judged[member.key()] = member.value();

  out["all that it runs"] = "custos host show " + text::shell_operand(host);
  out["its keys and disks"] = "custos key list --host " + text::shell_word(host);
  if (json::text_of(verdict, "check") == checks::base_image && !is_decided)
    out["to accept this boot"] = "custos host approve " + text::shell_operand(host);
  return out;
}

result<bj::value> list_verdicts(session& s) {
  CUSTOS_TRY(auto all, verdicts(s));
  if (!is_for_people(s))
    return bj::value(std::move(all));
  bj::array rows;
  for (const auto& one : all) {
    const auto entry = protocol::decode<protocol::host_entry>(json::object_in(one.value()));
    const auto verdict = entry.verdict.value_or(host_verdict{});
    const auto* const word = verdict.accepted ? "accepted" : "refused";
    rows.push_back(bj::object{
        {"host", one.key()},
        {"verdict", entry.removed                       ? "removed"
                    : entry.quarantined.value_or(false) ? "quarantined"
                    : entry.verdict                     ? word
                                                        : ""},
        {"at", verdict.at},
        {"node", entry.node},
        {"image", bj::object{{"name", verdict.image}, {"version", verdict.image_version}}},
        {"failed_check", verdict.check}});
  }
  return bj::value(std::move(rows));
}

/// A line each for people, or every detail of one.
result<void> show_statuses(session& s, const std::string& host) {
  if (host.empty() && s.options().output != "json") {
    CUSTOS_TRY(const auto all, known_hosts(s));
    show_hosts(s, all);
    return {};
  }
  CUSTOS_TRY(const auto hosts, detailed_statuses(s));
  if (host.empty()) {
    s.show(hosts);
    return {};
  }
  const auto* const found = hosts.if_contains(host);
  if (found == nullptr) {
    std::vector<std::string> names;
    for (const auto& one : hosts)
      names.emplace_back(one.key());
    return field_error(errc::not_found, host,
                       "no such host in the trusted cluster" +
                           runtime::usage::did_you_mean(host, names));
  }
  if (is_for_people(s))
    s.show(host_overview(host, json::object_in(*found)));
  else
    s.show(s.options().output == "json" ? *found : without_program_members(*found));
  return {};
}

result<bj::value> forget_tpm(session& s, const std::string& host) {
  const auto path = below(judged_hosts(s), "/" + segment(host));
  if (s.options().as_task)
    return s.ask("DELETE", path);
  CUSTOS_CHECK(s.ask_and_warn("DELETE", path, {}));
  return bj::value();
}

struct host_token_arguments {
  std::uint32_t life_s = 3600;
  std::uint32_t uses = 1;
  std::string url;
  std::string host_group;
  std::string hosts;
  std::string out;
  bool vouches = false;
};

result<bj::value> make_host_token(session& s, const host_token_arguments& a) {
  CUSTOS_TRY(const auto url, a.url.empty() ? s.coordinator() : result<std::string>(a.url));
  protocol::host_token_request body{url, a.life_s, a.uses};
  if (!a.host_group.empty())
    body.host_group = a.host_group;
  if (!a.hosts.empty())
    body.hosts = a.hosts;
  if (a.vouches) {
    body.vouches_for_tpm = true;
    s.warn("anyone with this token can join with a software TPM, claim an approved boot, and get "
           "shared keys" +
           (a.host_group.empty() ? "" : " and those of the group " + a.host_group) +
           ". Keep it secret and short-lived");
  }
  CUSTOS_TRY(const auto answer,
             s.ask("POST", below(cluster_path(s, cluster_kind::trusted), "/join-tokens"),
                   protocol::encode(body)));
  CUSTOS_TRY(const auto token,
             needed_text(answer, "token", "the coordinator answered without a token"));
  return give_text(a.out.empty() ? shown_token(s, runtime::token_use::host, token) : token, a.out,
                   0600);
}

void add_join_token(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "join-token", "Create a token for `custos-host join`, with which hosts join the site",
      make_host_token);
  add_number(c, "--life-seconds", a.life_s, 60, 7 * 24 * 3600, "Lifetime of the token");
  add_number(c, "--uses", a.uses, 1, 10000, "Number of hosts that may join with it");
  c->add_option("--url", a.url,
                "URL at which hosts reach the coordinator; default: that of --coordinator");
  c->add_option("--host", a.hosts,
                "Name that a joining host must have, or a pattern such as web-*");
  c->add_flag("--trust-tpm", a.vouches,
              "Trust the TPM of each host that joins, even without a certificate");
  c->add_option("--host-group", a.host_group, "Host group to which each host that joins is added");
  add_file(c, "--out", a.out, "File for the token, mode 0600; default: standard output");
}

} // namespace

void add_host_commands(command_set& commands) {
  auto* const group = commands.group("host", "Hosts that get keys");
  add_host_list_command(commands, group);
  add_host_show_command(commands, group);
  const auto [status, of] = commands.command(
      group, "status", "Show the state of all hosts, or the details of one", show_statuses);
  status->add_option("host", of, "Its id; default: all hosts, one per line");
  commands.command(group, "verdicts", "Show the last verdict on every host that has attested",
                   list_verdicts);
  add_join_token(commands, group);
  const auto [verdict, judged] = commands.command(
      group, "verdict", "Show the last verdict on a host, and its binding to a TPM", show_verdict);
  verdict->add_option("host", judged, "Its id")->required();
  add_host_approve_command(commands, group);
  add_host_attest_command(commands, group);
  const auto [forget, whom] = commands.command(
      group, "forget", "Forget a host's TPM and approvals; also undoes `bind`. A quarantine stays",
      forget_tpm);
  forget->add_option("host", whom, "Its id")->required();
  add_yes_flag(forget);
  add_host_bind_command(commands, group);
}

} // namespace custos::cli

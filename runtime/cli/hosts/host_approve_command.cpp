// custos host approve: what a refused host booted is accepted of it from now on.

#include "actors/attestation/explain/change_text.hpp"
#include "actors/protocol/host_documents.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"
#include "runtime/cli/commands.hpp"
#include "runtime/cli/confirm.hpp"
#include "runtime/cli/hosts/first_host.hpp"
#include "runtime/cli/hosts/host_answers.hpp"
#include "runtime/cli/hosts/host_pages.hpp"
#include "runtime/cli/hosts/host_table.hpp"
#include "runtime/cli/readable.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <iostream>
#include <span>

namespace custos::cli {

namespace bj = boost::json;
using coordinator::host_state;
using protocol::approval;

namespace {

constexpr std::size_t named_hosts_max = 20;

struct approve_arguments {
  std::vector<std::string> hosts;
  bool all = false;
  bool like = false;
  bool yes = false;
  bool withdraw = false;
  std::string image;
  std::string version = "1";
};

result<std::vector<host_state>> refused_hosts(session& s) {
  CUSTOS_TRY(const auto hosts, read_hosts(s, {{"refused"}}));
  return std::vector<host_state>(hosts.begin(), hosts.end());
}

result<std::vector<host_state>> waiting_hosts(session& s) {
  CUSTOS_TRY(auto hosts, refused_hosts(s));
  std::erase_if(hosts, [](const host_state& host) { return !host.awaits_approval; });
  return hosts;
}

result<void> report_none_waiting(session& s) {
  s.say("No host is waiting for its boot to be approved.");
  CUSTOS_TRY(const auto refused, refused_hosts(s));
  if (!refused.empty())
    s.say("`custos host list --refused` shows hosts that are refused for other reasons. To trust a "
          "TPM, run `custos trust add-ca` or `custos host approve HOST --as-image NAME`.");
  return {};
}

result<void> list_waiting(session& s) {
  CUSTOS_TRY(const auto hosts, waiting_hosts(s));
  if (hosts.empty() && s.options().output != "json")
    return report_none_waiting(s);
  show_hosts(s, hosts);
  if (is_for_people(s))
    s.say("Run `custos host approve HOST`, and add --like for all hosts with the same change.");
  return {};
}

/// Nodes keep no boot of a host whose TPM they do not trust, so they cannot explain that case.
error explain_missing_boot(const session& s, const std::string& host, error why) {
  // The exit code depends on the last call of `s`, so this needs a session of its own, which would
  // ask a user for the password again.
  if (why.code != errc::not_found || s.uses_nodes() || !s.options().user.empty())
    return why;
  session asking(s.options());
  const auto statuses = host_statuses(asking);
  if (statuses && json::text_of(json::object_of(json::object_of(*statuses, host), "status"),
                                "check") == "ek-not-trusted")
    why.message = "the TPM of " + host + " is not trusted. To see it and trust this one TPM, run " +
                  "`custos host approve " + text::shell_operand(host) + " --as-image NAME`";
  return why;
}

result<bj::object> approve_host(session& s, const std::string& host, const bj::object& seen) {
  CUSTOS_TRY(auto answer,
             s.ask("POST", below(judged_hosts(s), "/" + segment(host) + "/approve"), seen));
  if (!answer.is_object())
    return make_error(errc::malformed, "the coordinator answered without what it approved");
  if (s.uses_nodes())
    answer.get_object()[protocol::name_of<&approval::details>] =
        "it will try again by itself, or at once if you run `custos-host attest` on it";
  return std::move(answer.get_object());
}

/// "db-3: kernel 6.1.0-1 -> 6.1.0-2, a different initrd. Approved; db-3 is attested."
std::string sentence_of(const approval& approved, bool with_digest) {
  const std::string change(with_digest ? std::string_view(approved.change)
                                       : attestation::split_change(approved.change).description);
  const auto out = approved.host + ": " + change + ". Approved; " + approved.host;
  if (approved.attested.value_or(false))
    return out + " is attested.";
  const auto details = approved.details.value_or("");
  return out + " is not attested yet" + (details.empty() ? "" : ": " + details) + ".";
}

void show_approved(const session& s, const bj::object& approved) {
  if (s.options().output == "json")
    s.show(approved);
  else
    s.show(bj::value(sentence_of(protocol::decode<approval>(approved), !is_for_people(s))));
}

result<void> confirm_hosts(const session& s, const std::vector<host_state>& hosts, bool yes) {
  if (yes)
    return {};
  const auto named = std::span(hosts).first(std::min(hosts.size(), named_hosts_max));
  auto names = text::joined(named, ", ", &host_state::host);
  if (named.size() < hosts.size())
    names += " and " + std::to_string(hosts.size() - named.size()) + " more";
  const auto refusal = field_error(errc::invalid_argument, "--yes",
                                   "expected, to approve " + names + ". Nothing has changed");
  if (!can_prompt(s))
    return refusal;
  std::cout << changes_to_approve(hosts);
  return prompt(s, "This approves the boots above.", refusal);
}

/// Returns whether `other` has the same change digest as `named`. Warns of a host that only looks
/// the same.
bool is_alike(const session& s, const host_state& named, const host_state& other) {
  const auto expected = attestation::split_change(named.change);
  const auto found = attestation::split_change(other.change);
  const bool can_compare = !expected.digest.empty() && !found.digest.empty();
  if (can_compare && expected.digest == found.digest)
    return true;
  if (expected.description == found.description)
    s.say(other.host + " is left out: " +
          (can_compare ? "it has the same description as " + named.host +
                             " but different measurements. Check it with `custos image explain " +
                             text::shell_operand(other.host) + "`."
                       : "a node reported no digest to compare. Upgrade the nodes and run `custos "
                         "host attest`, or approve this host by itself."));
  return false;
}

/// Returns the named host, followed by the waiting hosts that have the same change digest.
result<std::vector<host_state>> hosts_like(session& s, const std::string& name) {
  CUSTOS_TRY(auto hosts, refused_hosts(s));
  const auto is_named = [&name](const host_state& host) { return host.host == name; };
  const auto named = std::find_if(hosts.begin(), hosts.end(), is_named);
  if (named == hosts.end() || !named->awaits_approval)
    return make_error(errc::not_found,
                      "host " + name + " does not wait for an approval: see `custos host list`");
  if (named->change.empty())
    return make_error(errc::unsupported,
                      "the nodes do not tell how host " + name +
                          " differs from its image: approve each host by itself");
  std::vector<host_state> alike{*named};
  for (const auto& host : hosts)
    if (host.awaits_approval && !is_named(host) && is_alike(s, *named, host))
      alike.push_back(host);
  return alike;
}

/// Approves each host only if it still has the change that was shown. A failure keeps no other host
/// from being approved, but hosts that are `alike` must have the change and image of the first.
result<void> approve_each(session& s, const std::vector<host_state>& hosts, bool alike) {
  bj::object seen;
  bj::array done;
  std::size_t refused = 0;
  for (const auto& host : hosts) {
    const bool is_first = &host == &hosts.front();
    if (!alike)
      seen.clear();
    if ((!alike || is_first) && !host.change.empty())
      seen["change"] = host.change;
    const auto approved = approve_host(s, host.host, seen);
    if (!approved && alike && is_first)
      return approved.failure();
    if (approved) {
      seen["image"] = protocol::decode<approval>(*approved).image;
      done.push_back(*approved);
      if (s.options().output != "json")
        show_approved(s, *approved);
      continue;
    }
    ++refused;
    const auto why = approved.failure().message;
    done.push_back(bj::object{{"host", host.host}, {"error", why}});
    s.say(host.host + ": not approved: " + why);
  }
  if (s.options().output == "json")
    s.show(done);
  if (refused == 0)
    return {};
  return make_error(errc::attestation_failed, std::to_string(refused) + " of " +
                                                  std::to_string(hosts.size()) +
                                                  " hosts were not approved");
}

result<void> approve_several(session& s, const approve_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  std::vector<host_state> hosts;
  if (a.all || a.like) {
    CUSTOS_TRY(hosts, a.all ? waiting_hosts(s) : hosts_like(s, a.hosts.front()));
    if (hosts.empty())
      CUSTOS_CHECK(report_none_waiting(s));
    else if (a.all || hosts.size() > 1)
      CUSTOS_CHECK(confirm_hosts(s, hosts, a.yes));
  } else {
    for (const auto& name : a.hosts)
      hosts.emplace_back().host = name;
  }
  return approve_each(s, hosts, a.like);
}

/// All that is accepted of the host alone: what it announced while it ran an approved boot rests on
/// that approval.
result<void> withdraw_boots(session& s, const std::string& host) {
  CUSTOS_CHECK(s.without_task());
  const auto path = below(judged_hosts(s), "/" + segment(host));
  CUSTOS_TRY(auto record, s.ask("GET", path));
  auto boots = record.is_object()
                   ? json::take_objects(record.get_object(),
                                        protocol::name_of<&protocol::host_entry::accepted_boots>)
                   : std::vector<bj::object>();
  if (boots.empty())
    return make_error(errc::not_found, host + " has no individually approved boot");
  bj::array withdrawn;
  for (auto& shown : boots) {
    const auto boot = protocol::decode<accepted_boot>(shown);
    CUSTOS_CHECK(s.ask("DELETE", below(path, "/boots/" + segment(boot.id))));
    if (s.options().output != "json")
      s.show(bj::value(host + ": " + boot.change + ". Withdrawn."));
    withdrawn.push_back(std::move(shown));
  }
  if (s.options().output == "json")
    s.show(withdrawn);
  return {};
}

result<void> approve_hosts(session& s, const approve_arguments& a) {
  if (a.hosts.size() != 1 && (a.like || a.withdraw || !a.image.empty()))
    return field_error(errc::invalid_argument,
                       a.like       ? "--like"
                       : a.withdraw ? "--withdraw"
                                    : "--as-image",
                       "expected with the id of one host");
  if (!a.image.empty())
    return approve_as_image(s, {a.hosts.front(), a.image, a.version, a.yes});
  CUSTOS_CHECK(s.fall_back_to_nodes());
  if (a.all || a.like || a.hosts.size() > 1)
    return approve_several(s, a);
  if (a.hosts.empty())
    return list_waiting(s);
  const auto& host = a.hosts.front();
  if (a.withdraw)
    return withdraw_boots(s, host);
  if (s.options().as_task) {
    CUSTOS_TRY(const auto task,
               s.ask("POST", below(judged_hosts(s), "/" + segment(host) + "/approve")));
    s.show(task);
    return {};
  }
  const auto approved = approve_host(s, host, {});
  if (!approved)
    return explain_missing_boot(s, host, approved.failure());
  show_approved(s, *approved);
  return {};
}

} // namespace

void add_host_approve_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(group, "approve",
                                       "Accept the boots of refused hosts, each for that host "
                                       "alone; without a host: list those that "
                                       "are waiting",
                                       approve_hosts);
  auto* const host = c->add_option("host", a.hosts, "Ids of the hosts");
  c->add_flag("--all", a.all, "All hosts that are waiting, whatever they booted")->excludes(host);
  auto* const like = c->add_flag("--like", a.like,
                                 "Also all other refused hosts whose change has the same digest");
  auto* const image =
      c->add_option("--as-image", a.image,
                    "Show the host's TPM and boot, trust the TPM if no CA does, and "
                    "import the boot as an image with this name");
  image->needs(host)->excludes(like);
  c->add_option("--image-version", a.version, "Version of that image")
      ->capture_default_str()
      ->needs(image);
  c->add_flag("--yes", a.yes, "With --like, --all or --as-image: do not ask for confirmation");
  c->add_flag("--withdraw", a.withdraw,
              "Withdraw all of the host's individually accepted boots, and invalidate its token "
              "immediately")
      ->excludes(like)
      ->excludes(image);
}

} // namespace custos::cli

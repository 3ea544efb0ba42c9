// custos host approve: what a refused host booted is accepted of it from now on.

#include "actors/attestation/explain/change_text.hpp"
#include "actors/protocol/host_documents.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "runtime/cli/commands.hpp"
#include "runtime/cli/confirm.hpp"
#include "runtime/cli/hosts/first_host.hpp"
#include "runtime/cli/hosts/host_answers.hpp"
#include "runtime/cli/hosts/host_pages.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;
using coordinator::host_state;
using protocol::approval;

namespace {

struct approve_arguments {
  std::string host;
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

result<void> list_waiting(session& s) {
  CUSTOS_TRY(auto hosts, refused_hosts(s));
  std::erase_if(hosts, [](const host_state& host) { return !host.awaits_approval; });
  if (hosts.empty() && s.options().output != "json")
    s.say("No host waits for an approval.");
  else
    show_hosts(s, hosts);
  return {};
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

/// "db-3: kernel 6.1.0-1 -> 6.1.0-2, its initrd. Approved; db-3 is attested."
std::string sentence_of(const approval& approved) {
  const auto out = approved.host + ": " + approved.change + ". Approved; " + approved.host;
  if (approved.attested.value_or(false))
    return out + " is attested.";
  const auto details = approved.details.value_or("");
  return out + " is not attested yet" + (details.empty() ? "" : ": " + details) + ".";
}

void show_approved(const session& s, const bj::object& approved) {
  if (s.options().output == "json")
    s.show(approved);
  else
    s.show(bj::value(sentence_of(protocol::decode<approval>(approved))));
}

result<void> confirm_hosts(const session& s, const std::vector<host_state>& hosts, bool yes) {
  if (hosts.size() < 2 || yes)
    return {};
  const auto refusal =
      field_error(errc::invalid_argument, "--yes",
                  "expected, to approve " + std::to_string(hosts.size()) + " hosts at once");
  if (!can_prompt(s))
    return refusal;
  show_hosts(s, hosts);
  return prompt(s, "This approves what these " + std::to_string(hosts.size()) + " hosts booted.",
                refusal);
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

/// One that differs by now, or from another image, keeps no other from being approved.
result<void> approve_alike(session& s, const approve_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  CUSTOS_TRY(const auto hosts, hosts_like(s, a.host));
  CUSTOS_CHECK(confirm_hosts(s, hosts, a.yes));
  bj::object seen{{"change", hosts.front().change}};
  bj::array done;
  std::size_t refused = 0;
  for (const auto& host : hosts) {
    const auto approved = approve_host(s, host.host, seen);
    if (!approved && &host == &hosts.front())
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
    return make_error(errc::not_found, "no boot is accepted of host " + host + " alone");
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
  if (!a.image.empty())
    return approve_as_image(s, {a.host, a.image, a.version, a.yes});
  if (a.yes && !a.like)
    return field_error(errc::invalid_argument, "--yes", "requires --like or --as-image");
  if (a.host.empty() && (a.like || a.withdraw))
    return field_error(errc::invalid_argument, a.like ? "--like" : "--withdraw",
                       "expected with the id of a host");
  CUSTOS_CHECK(s.fall_back_to_nodes());
  if (a.host.empty())
    return list_waiting(s);
  if (a.withdraw)
    return withdraw_boots(s, a.host);
  if (a.like)
    return approve_alike(s, a);
  if (s.options().as_task) {
    CUSTOS_TRY(const auto task,
               s.ask("POST", below(judged_hosts(s), "/" + segment(a.host) + "/approve")));
    s.show(task);
    return {};
  }
  CUSTOS_TRY(const auto approved, approve_host(s, a.host, {}));
  show_approved(s, approved);
  return {};
}

} // namespace

void add_host_approve_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "approve",
      "Accept what a refused host booted, of this host alone, and let it attest; without a host: "
      "list those that wait for it",
      approve_hosts);
  auto* const host = c->add_option("host", a.host, "Its id");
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
  c->add_flag("--yes", a.yes, "With --like or --as-image: do not ask for confirmation");
  c->add_flag("--withdraw", a.withdraw,
              "Take back every boot that is accepted of the host alone; its token ends at once")
      ->excludes(like)
      ->excludes(image);
}

} // namespace custos::cli

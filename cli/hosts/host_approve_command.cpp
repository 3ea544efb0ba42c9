// custos host approve: what a refused host booted is accepted of it from now on.

#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/hosts/approval_text.hpp"
#include "cli/hosts/first_host.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/hosts/host_pages.hpp"
#include "cli/hosts/host_reject_command.hpp"
#include "cli/hosts/host_table.hpp"
#include "cli/hosts/rollback_approval.hpp"
#include "cli/images/image_commands.hpp"
#include "cli/images/image_firmware.hpp"
#include "cli/readable.hpp"
#include "cli/warn.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/attestation/change_facts.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/earlier/change_sentence.hpp"
#include "messages/protocol/host_documents.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <iostream>
#include <span>

namespace custos::cli {

namespace bj = boost::json;
using coordinator::host_state;

namespace {

constexpr std::size_t named_hosts_max = 20;

struct approve_arguments {
  std::vector<std::string> hosts;
  bool all = false;
  bool like = false;
  bool yes = false;
  bool withdraw = false;
  bool trust_tpm = false;
  bool dry_run = false;
  std::string image;
  std::string version = "1";
};

/// Returns all hosts. A next boot shows only beside a verdict, so hosts whose node is away first
/// attest to another one.
result<std::vector<coordinator::listed_host>> confirmed_hosts(session& s) {
  constexpr std::size_t attestations_max = 100;
  CUSTOS_TRY(auto all, read_hosts(s, {}));
  std::size_t asked = 0;
  for (const auto& host : all)
    if (host.state == "unconfirmed" && !s.uses_nodes() && asked++ < attestations_max &&
        !s.ask("POST", below(trusted_hosts(s), "/" + segment(host.host) + "/attest")))
      break; // The warning below covers the rest.
  if (asked != 0) {
    CUSTOS_TRY(all, read_hosts(s, {}));
  }
  if (const auto left = std::ranges::count(all, "unconfirmed", &host_state::state); left != 0)
    s.warn("no node that answers has a verdict on " + std::to_string(left) +
           " of the hosts, so they may be waiting too. Run `custos host attest --all`, and repeat "
           "this command");
  return all;
}

result<std::vector<host_state>> waiting_hosts(session& s, bool includes_rejected) {
  CUSTOS_TRY(const auto all, confirmed_hosts(s));
  if (const auto count = std::ranges::count(all, checks::clock, &host_state::check); count != 0)
    s.warn("this leaves out " + std::to_string(count) +
           " of the hosts, which are refused for their TPM's clock. `custos host list` shows them. "
           "If one has returned to a snapshot, approve it by name");
  std::vector<host_state> out;
  std::ranges::copy_if(all, std::back_inserter(out), [includes_rejected](const host_state& host) {
    return is_waiting(host) || (includes_rejected && host.is_rejected);
  });
  return out;
}

/// A script trusts no TPM unless it asks for that, because earlier releases did not.
bool includes_tpms(const session& s, const approve_arguments& a) {
  return !s.uses_nodes() && (a.trust_tpm || a.dry_run || !s.options().yes);
}

/// Removes the hosts that are refused only for their TPM, and names the way to include them.
void leave_out_tpms(std::vector<host_state>& hosts) {
  const auto count = std::erase_if(hosts, [](const host_state& host) {
    return is_check_of_tpm(host.check) && !host.awaits_approval;
  });
  for (auto& host : hosts)
    host.check.clear();
  if (count != 0)
    warn(std::to_string(count) + (count == 1 ? " host is" : " hosts are") +
         " refused for the TPM. To see them, run `custos host approve --all --dry-run`. To trust "
         "them, add --trust-tpm or use a terminal.");
}

void report_none_waiting(const session& s) {
  s.say(s.remarks().warnings().empty() ? "No host is waiting for its boot to be approved."
                                       : "No other host is waiting for its boot to be approved.");
}

result<void> list_waiting(session& s) {
  CUSTOS_TRY(auto hosts, waiting_hosts(s, false));
  if (!is_for_people(s))
    leave_out_tpms(hosts);
  if (hosts.empty() && s.options().output != "json") {
    report_none_waiting(s);
    return {};
  }
  show_hosts(s, hosts);
  if (is_for_people(s))
    s.say("Run `custos host approve HOST`, and add --like for all hosts with the same change.");
  return {};
}

/// Nodes keep no boot of a host whose TPM they do not accept, so they cannot explain that case.
error explain_missing_boot(const session& s, const std::string& host, error why) {
  // The exit code depends on the last call of `s`, so this needs a session of its own, which would
  // ask a user for the password again.
  if ((why.code != errc::not_found && why.code != errc::forbidden) || s.uses_nodes() ||
      !s.options().user.empty())
    return why;
  session asking(s.options());
  const auto statuses = host_statuses(asking);
  const auto command = "`custos host approve " + text::shell_operand(host);
  if (!statuses)
    return why;
  const auto& status = json::object_of(json::object_of(*statuses, host), "status");
  if (json::text_of(status, "check") == checks::clock)
    why.message = host + " is refused for its TPM's clock, and has to wait or leave its quarantine "
                         "first. `custos host list` shows which";
  else if (is_check_of_tpm(json::text_of(status, "check")))
    why.message = "the TPM of " + host + " is not trusted for it. To see it, run " + command +
                  " --dry-run`, and to trust it, " + command + " --trust-tpm --yes`";
  return why;
}

/// Shows the plan and asks once. A script needs --yes only for TPMs, next boots, rejected boots and
/// hosts that it has not named. Returns whether a person has seen the plan.
result<bool> confirm_plan(const session& s, const approve_arguments& a, const approval_plan& plan,
                          const std::string& also) {
  const bool has_tpms =
      std::ranges::any_of(plan, [](const approval_step& one) { return one.tpm.has_value(); });
  const bool needs_yes =
      has_tpms || a.all || plan.size() > a.hosts.size() ||
      std::ranges::any_of(plan, &approval_step::is_next_boot) ||
      (!s.options().yes && std::ranges::any_of(plan, &approval_step::is_rejected));
  if (a.yes || (!needs_yes && s.options().yes))
    return false;
  const auto named = std::span(plan).first(std::min(plan.size(), named_hosts_max));
  auto names = text::joined(named, ", ", &approval_step::host);
  if (named.size() < plan.size())
    names += " and " + std::to_string(plan.size() - named.size()) + " more";
  const auto refusal = field_error(errc::invalid_argument, "--yes",
                                   "without a terminal, this option is needed to approve " + names +
                                       ". Nothing has changed");
  if (!can_prompt(s))
    return refusal;
  std::cout << describe_plan(plan) << also;
  CUSTOS_CHECK(prompt(s,
                      has_tpms ? "This approves the boots and the TPMs above."
                               : "This approves the boots above.",
                      refusal));
  return true;
}

/// Returns whether `other` has the same change digest as `named`. Warns of a host that only looks
/// the same.
bool is_alike(const approval_step& named, const approval_step& other) {
  if (named.change.empty())
    return other.change.empty() && named.preview && other.preview &&
           named.preview->image == other.preview->image;
  const auto expected = attestation::split_change(named.change);
  const auto found = attestation::split_change(other.change);
  const bool can_compare = !expected.digest.empty() && !found.digest.empty();
  if (can_compare && expected.digest == found.digest)
    return true;
  if (changed_parts_of(named) == changed_parts_of(other))
    warn(other.host + " is left out: " +
         (can_compare
              ? "it has the same description as " + named.host +
                    " but different measurements. If it is another model or has another image, "
                    "approve it separately. Otherwise check it with `custos image explain " +
                    text::shell_operand(other.host) + "`."
              : "a node reported no digest to compare. Upgrade the nodes and run `custos "
                "host attest`, or approve this host by itself."));
  return false;
}

/// Returns what to do about a host that has nothing to approve.
std::string why_not_waiting(session& s, const std::string& name) {
  const auto all = read_hosts(s, {});
  if (all && std::ranges::any_of(*all, [&name](const host_state& one) {
        return one.host == name && one.state == "quarantined";
      }))
    return "It is in quarantine, which an administrator ends with `custos host quarantine " +
           text::shell_operand(name) + " off`";
  return "If it has a new mainboard, start it with its recovery key first, and try again after a "
         "minute";
}

/// Returns the steps for the named hosts, followed by those that --all or --like adds.
result<approval_plan> plan_of(session& s, const approve_arguments& a) {
  approval_plan out;
  if (!a.all && !a.like && !a.trust_tpm && !a.dry_run && s.options().yes) {
    for (const auto& name : a.hosts)
      out.push_back(plan_unseen_approval(s, name, a.yes || s.options().yes));
    return out;
  }
  CUSTOS_TRY(auto hosts, waiting_hosts(s, true));
  if (!includes_tpms(s, a))
    leave_out_tpms(hosts);
  boot_preview preview(s);
  for (const auto& name : a.hosts) {
    const auto named = std::ranges::find(hosts, name, &host_state::host);
    if (named == hosts.end())
      return make_error(
          errc::not_found,
          "host " + name + " does not wait for an approval: see `custos host list`. " +
              (a.like ? "To share its firmware, run `custos image firmware IMAGE --from " +
                            text::shell_word(name) + "`"
                      : why_not_waiting(s, name)));
    CUSTOS_TRY(out.emplace_back(), plan_approval(s, *named, preview));
    hosts.erase(named);
  }
  if (a.like && out.front().change.empty() && !out.front().preview)
    return make_error(errc::unsupported,
                      "the nodes do not report how host " + out.front().host +
                          " differs from its image: approve each host by itself");
  if (a.all || a.like)
    for (auto& step : plan_approvals(s, hosts, preview))
      if (a.all || is_alike(out.front(), step))
        out.push_back(std::move(step));
  return out;
}

/// Returns the firmware that --like also approves for the hosts that are updated later.
std::optional<protocol::firmware_offer> firmware_to_share(session& s, const approval_step& step) {
  if (s.uses_nodes() || step.is_next_boot || step.preview)
    return std::nullopt;
  auto offer = read_firmware_offer(s, step.host); // Nodes of earlier releases have none.
  const auto digest_of = [](const std::string& change) {
    return attestation::split_change(change).digest;
  };
  if (!offer || !offer->is_for_all || digest_of(offer->change) != digest_of(step.change) ||
      lacks_privilege(s, "TrustedAdmin.ConfigureHostMetadata"))
    return std::nullopt;
  return *std::move(offer);
}

/// Returns the firmware of a host that has not restarted since its own boot was approved, as by an
/// operator. Only the firmware is then left for --like.
std::optional<protocol::firmware_offer> firmware_left_to_share(session& s,
                                                               const approval_step& step) {
  if (s.uses_nodes() || step.is_next_boot || step.preview ||
      !attestation::changes_firmware(step.facts))
    return std::nullopt;
  auto offer = read_firmware_offer(s, step.host);
  if (!offer || !offer->change.empty() || offer->adds.empty() ||
      lacks_privilege(s, "TrustedAdmin.ConfigureHostMetadata"))
    return std::nullopt;
  return *std::move(offer);
}

result<void> carry_out_plan(session& s, const approve_arguments& a, approval_plan plan,
                            const std::optional<protocol::firmware_offer>& firmware,
                            bool was_shown) {
  const bool is_json = s.options().output == "json";
  bj::array done;
  if (a.hosts.size() == 1) { // With --like, the others depend on this one.
    const auto approved = approve_step(s, plan.front());
    if (!approved)
      return plan.front().tpm ? approved.failure()
                              : explain_missing_boot(s, plan.front().host, approved.failure());
    if (!is_json)
      show_approved(s, *approved);
    done.push_back(*approved);
    plan.erase(plan.begin());
  }
  auto outcome = approve_each(s, plan, done);
  if (!was_shown)
    warn_of_grants(s, done);
  if (firmware)
    if (const auto shared = approve_firmware(s, *firmware); !shared)
      s.warn("the firmware is approved only for these hosts: " + shared.failure().message +
             ". For all, run `custos image firmware " + firmware->image + " --from " +
             text::shell_word(a.hosts.front()) + "`");
  if (is_json)
    s.show(a.hosts.size() == 1 && !a.like ? done.front() : done);
  return outcome;
}

/// Takes the hosts with a new TPM out of the plan of a person who may not approve them, so that
/// they are not asked in vain. Fails if they have named such a host.
result<void> drop_forbidden_tpms(session& s, const approve_arguments& a, approval_plan& plan) {
  const auto has_tpm = [](const approval_step& step) { return step.tpm.has_value(); };
  if (a.dry_run || !can_prompt(s) || std::ranges::none_of(plan, has_tpm) ||
      !lacks_privilege(s, "TrustedAdmin.ManageTrustedHosts") ||
      !lacks_privilege(s, "TrustedAdmin.ConfigureHostCertificates"))
    return {};
  for (const auto& step : plan) {
    if (!has_tpm(step))
      continue;
    const auto refusal = step.host +
                         " has a new TPM, which your role may not approve. Ask an "
                         "administrator to run `custos host approve " +
                         text::shell_operand(step.host) + "`";
    if (std::ranges::count(a.hosts, step.host) != 0 || std::ranges::all_of(plan, has_tpm))
      return make_error(errc::forbidden, refusal);
    s.warn(refusal);
  }
  std::erase_if(plan, has_tpm);
  return {};
}

/// Takes the hosts out of an operator's plan that only an administrator may approve. Fails if the
/// operator has named such a host. The coordinator enforces the same.
result<void> drop_forbidden_moves(const session& s, const approve_arguments& a,
                                  approval_plan& plan) {
  const auto is_forbidden = [&a](const approval_step& step) {
    return !a.dry_run && step.question && !step.question->needs_administrator.empty();
  };
  for (const auto& step : plan) {
    if (!step.question || !is_forbidden(step))
      continue;
    const auto advice = step.question->needs_administrator +
                        ". Ask an administrator to run `custos host approve " +
                        text::shell_operand(step.host) + "`";
    if (std::ranges::count(a.hosts, step.host) == 0)
      s.warn(step.host + " is left out, because " + advice);
    else if (!s.options().yes) // A script gets the coordinator's refusal and exit code.
      return make_error(errc::forbidden, "your role may not approve this boot of " + step.host +
                                             ", because " + advice);
  }
  std::erase_if(plan, [&](const approval_step& step) {
    return is_forbidden(step) && std::ranges::count(a.hosts, step.host) == 0;
  });
  return {};
}

result<void> approve_planned(session& s, const approve_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  CUSTOS_TRY(auto plan, plan_of(s, a));
  const bool has_rejected = leave_out_rejected(s, plan, a.hosts.size());
  CUSTOS_CHECK(drop_forbidden_tpms(s, a, plan));
  CUSTOS_CHECK(drop_forbidden_moves(s, a, plan));
  // Firmware that is approved for the image would let the rejected hosts in as well.
  const bool shares_firmware = a.like && !has_rejected;
  if (shares_firmware && !a.dry_run && !s.options().yes)
    if (const auto left = firmware_left_to_share(s, plan.front())) {
      CUSTOS_CHECK(
          require_consent(s, text::printable("The boot of " + a.hosts.front() +
                                             " is approved already. " + describe_offer(*left))));
      CUSTOS_CHECK(approve_firmware(s, *left));
      return {};
    }
  const auto firmware = shares_firmware ? firmware_to_share(s, plan.front()) : std::nullopt;
  const auto also = firmware ? text::printable(describe_offer(*firmware)) + "\n" : "";
  if (a.like && !firmware && attestation::changes_firmware(plan.front().facts))
    s.warn("this does not approve the firmware for other hosts. For that, run `custos image "
           "firmware IMAGE --from " +
           text::shell_word(a.hosts.front()) + "` afterwards, as an administrator");
  if (plan.empty())
    report_none_waiting(s);
  if (!a.dry_run) {
    CUSTOS_TRY(const bool was_shown, plan.empty() ? false : confirm_plan(s, a, plan, also));
    return carry_out_plan(s, a, std::move(plan), firmware, was_shown);
  }
  if (s.options().output == "json")
    s.show(json_of_plan(plan));
  else
    std::cout << describe_plan(plan) << also;
  return {};
}

/// Returns the name of the image that the approval makes, if any: "web" for web-1 on a site without
/// images.
std::string image_to_make(session& s, const approve_arguments& a) {
  if (!a.image.empty() || a.hosts.size() != 1 || a.withdraw || !includes_tpms(s, a))
    return a.image;
  if (const auto images = present_images(s); !images || !images->empty())
    return "";
  const auto first_label = a.hosts.front().substr(0, a.hosts.front().find('.'));
  const auto name = text::trimmed(first_label, "0123456789-_");
  return name.empty() ? "hosts" : std::string(name);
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
  // Each boot takes a call, so the coordinator might ask only after some have been withdrawn.
  if (boots.size() > 1)
    CUSTOS_CHECK(require_consent(s, "This withdraws " + std::to_string(boots.size()) +
                                        " boots of " + host +
                                        ". While it runs one of them, it gets no keys."));
  bj::array withdrawn;
  for (auto& shown : boots) {
    const auto boot = protocol::decode<accepted_boot>(shown);
    CUSTOS_CHECK(s.ask("DELETE", below(path, "/boots/" + segment(boot.id))));
    if (s.options().output != "json")
      s.show(bj::value(host + ": " + boot.change + ". Withdrawn."));
    if (attestation::changes_firmware(protocol::read_change_sentence(boot.change)))
      warn("If the image lists this firmware, it is still accepted. See `custos image firmware " +
           text::shell_operand(boot.image) + "`.");
    withdrawn.push_back(std::move(shown));
  }
  if (s.options().output == "json")
    s.show(withdrawn);
  return {};
}

/// Approves the named hosts that have returned to a snapshot, and removes them from `a`. A script
/// that reads JSON gets one document, so it has to name such a host alone.
result<void> approve_rollbacks(session& s, approve_arguments& a) {
  const bool is_json = s.options().output == "json";
  if (a.like || a.withdraw || !a.image.empty() || s.options().as_task ||
      (is_json && a.hosts.size() != 1))
    return {};
  std::vector<std::string> others;
  for (const auto& host : a.hosts) {
    CUSTOS_TRY(const auto approved,
               approve_if_rolled_back(s, host, {a.yes, a.trust_tpm, a.dry_run}));
    if (!approved)
      others.push_back(host);
    else if (is_json)
      s.show(*approved);
  }
  a.hosts = std::move(others);
  return {};
}

result<void> approve_hosts(session& s, const approve_arguments& given) {
  auto a = given;
  if (a.hosts.size() != 1 && (a.like || a.withdraw || !a.image.empty()))
    return field_error(errc::invalid_argument,
                       a.like       ? "--like"
                       : a.withdraw ? "--withdraw"
                                    : "--as-image",
                       "expected with the id of one host");
  if (a.image.empty())
    CUSTOS_CHECK(s.fall_back_to_nodes());
  CUSTOS_CHECK(approve_rollbacks(s, a));
  if (a.hosts.empty() && !given.hosts.empty())
    return {};
  if (const auto image = image_to_make(s, a); !image.empty())
    return approve_as_image(s, {a.hosts.front(), image, a.version, a.yes, a.like, a.dry_run});
  if (a.hosts.empty() && !a.all)
    return list_waiting(s);
  if (a.withdraw)
    return withdraw_boots(s, a.hosts.front());
  if (!s.options().as_task || a.hosts.size() != 1 || a.like || a.dry_run)
    return approve_planned(s, a);
  CUSTOS_TRY(const auto task,
             s.ask("POST", below(judged_hosts(s), "/" + segment(a.hosts.front()) + "/approve")));
  s.show(task);
  return {};
}

} // namespace

void add_host_approve_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(group, "approve",
                                       "Show and accept the boots and TPMs of waiting hosts; "
                                       "without a host: list those that are waiting",
                                       approve_hosts);
  auto* const host = c->add_option("host", a.hosts, "Ids of the hosts");
  c->add_flag("--all", a.all, "All hosts that are waiting, whatever they booted")->excludes(host);
  auto* const like = c->add_flag("--like", a.like,
                                 "Also all other waiting hosts with the same change. New firmware "
                                 "is approved for the whole image");
  auto* const image =
      c->add_option("--as-image", a.image,
                    "Show the host's TPM and boot, trust the TPM if no CA does, and "
                    "import the boot as an image with this name");
  image->needs(host);
  c->add_option("--image-version", a.version, "Version of that image")
      ->capture_default_str()
      ->needs(image);
  c->add_flag("--yes", a.yes, "Do not ask for confirmation");
  c->add_flag("--trust-tpm", a.trust_tpm,
              "With --yes: also trust unknown TPMs, and bind a named host to its new one");
  auto* const dry_run =
      c->add_flag("--dry-run", a.dry_run, "Show what would be trusted, and change nothing");
  c->add_flag("--withdraw", a.withdraw,
              "Withdraw all of the host's individually accepted boots, and invalidate its token "
              "immediately")
      ->excludes(like)
      ->excludes(image)
      ->excludes(dry_run);
  add_host_reject_command(commands, group);
}

} // namespace custos::cli

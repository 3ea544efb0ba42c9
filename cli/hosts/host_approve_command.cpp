// custos host approve: what a refused host booted is accepted of it from now on.

#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/hosts/approval_consent.hpp"
#include "cli/hosts/approval_text.hpp"
#include "cli/hosts/first_host.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/hosts/host_pages.hpp"
#include "cli/hosts/host_reject_command.hpp"
#include "cli/hosts/host_table.hpp"
#include "cli/hosts/host_withdrawal.hpp"
#include "cli/hosts/rollback_approval.hpp"
#include "cli/images/image_commands.hpp"
#include "cli/images/image_firmware.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "cli/warn.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/attestation/change_facts.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/host_documents.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <iostream>
#include <set>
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
  bool withdraw = false;
  bool dry_run = false;
  approval_names names;
  std::string image;
  std::string version;
};

/// Returns all hosts. A next boot shows only beside a verdict, so hosts whose node is away first
/// attest to another one. If `only` has names, the other hosts are not asked.
result<std::vector<coordinator::listed_host>> confirmed_hosts(session& s,
                                                              std::span<const std::string> only) {
  constexpr std::size_t attestations_max = 100;
  const auto is_meant = [only](const host_state& host) {
    return only.empty() || std::ranges::contains(only, host.host);
  };
  const auto is_unconfirmed = [&is_meant](const host_state& host) {
    return host.state == "unconfirmed" && is_meant(host);
  };
  // Nodes record nothing of an unknown TPM, so such a host shows its refusal only between attempts.
  const auto is_trying = [&is_meant](const host_state& host) {
    return host.state == "attesting" && !host.accepted_boots && is_meant(host);
  };
  CUSTOS_TRY(auto all, read_hosts(s, {}));
  std::size_t asked = 0;
  for (const auto& host : all)
    if ((is_unconfirmed(host) || is_trying(host)) && !s.uses_nodes() &&
        asked++ < attestations_max &&
        !s.ask("POST", below(trusted_hosts(s), "/" + segment(host.host) + "/attest")))
      break; // The warning below covers the rest.
  if (asked != 0) {
    CUSTOS_TRY(all, read_hosts(s, {}));
  }
  if (const auto left = std::ranges::count_if(all, is_unconfirmed); left != 0)
    s.warn("no node that answers has a verdict on " + std::to_string(left) +
           " of the hosts, so they may be waiting too. Run `custos host attest --all`, and repeat "
           "this command");
  return all;
}

/// Warns of the hosts that are refused for their TPM's clock, and returns the steps for those that
/// have returned to a snapshot.
approval_plan rollbacks_among(session& s, const std::vector<coordinator::listed_host>& all) {
  approval_plan out;
  std::size_t others = 0;
  for (const auto& host : all) {
    if (host.check != checks::clock)
      continue;
    if (const auto kind = rollback_of(s, host.host); kind != rollback_kind::none)
      out.push_back({.host = host.host, .rollback = kind});
    else
      ++others;
  }
  if (others != 0)
    s.warn("this leaves out " + std::to_string(others) +
           " of the hosts, which are refused for their TPM's clock. `custos host list` shows them");
  return out;
}

std::string rollback_advice(const approval_step& step) {
  return "it has returned to a snapshot. If you expected that, approve it by name: `" +
         command_for_step(step) + "`";
}

std::vector<host_state> waiting_among(const std::vector<coordinator::listed_host>& all,
                                      bool includes_rejected) {
  std::vector<host_state> out;
  std::ranges::copy_if(all, std::back_inserter(out), [includes_rejected](const host_state& host) {
    return is_waiting(host) || (includes_rejected && host.is_rejected);
  });
  return out;
}

/// --yes does not cover a TPM. That takes --trust-tpm, or a question that names it.
bool includes_tpms(const session& s, const approve_arguments& a) {
  return !s.uses_nodes() && (a.names.trust_tpm || a.dry_run || asks_person(s));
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
  CUSTOS_TRY(const auto all, confirmed_hosts(s, {}));
  for (const auto& step : rollbacks_among(s, all))
    s.warn(step.host + " is not listed, because " + rollback_advice(step));
  auto hosts = waiting_among(all, false);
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

/// Checks the named steps, and asks once. It asks nothing if no step would change anything.
/// Returns whether a person has seen the plan.
result<bool> confirm_plan(const session& s, const approve_arguments& a, const approval_plan& plan,
                          const std::string& also) {
  std::string explicit_part;
  std::vector<std::string> hosts;
  for (const auto& step : plan) {
    if (std::ranges::contains(a.hosts, step.host)) {
      CUSTOS_TRY(const auto sentences, check_named_step(s, a.names, step, why_unusual(step)));
      explicit_part += sentences;
    }
    if (!step.is_idle())
      hosts.push_back(step.host);
  }
  if (hosts.empty())
    return false;
  const bool has_tpms =
      std::ranges::any_of(plan, [](const approval_step& one) { return one.tpm.has_value(); });
  const std::string what = has_tpms ? "the boots and the TPMs" : "the boots";
  if (asks_person(s)) {
    auto boots = plan; // The question itself describes a rollback that no option has named.
    std::erase_if(boots, [&](const approval_step& step) {
      return step.rollback != rollback_kind::none && !a.names.rollback;
    });
    std::cout << describe_plan(boots) << also;
    CUSTOS_CHECK(require_consent(
        s, explicit_part + (boots.empty() ? "Approve it?" : "This approves " + what + " above.")));
    s.remarks().has_consent = true; // That was the question for all steps.
    return true;
  }
  auto names = text::joined(std::span(hosts).first(std::min(hosts.size(), named_hosts_max)));
  if (hosts.size() > named_hosts_max)
    names += " and " + std::to_string(hosts.size() - named_hosts_max) + " more";
  CUSTOS_CHECK(require_consent(s, "This approves " + what + " of " + names + "."));
  return false;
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

/// Returns a host of the list. For any other, it fails with the coordinator's error unless a node
/// knows the host.
result<host_state> find_named_host(session& s, const std::vector<coordinator::listed_host>& all,
                                   const std::string& name) {
  if (const auto listed = std::ranges::find(all, name, &host_state::host); listed != all.end())
    return static_cast<const host_state&>(*listed);
  CUSTOS_CHECK(s.ask("GET", below(judged_hosts(s), "/" + segment(name))));
  host_state out;
  out.host = name;
  return out;
}

/// Returns the step for a host that the caller has named. Fails if no approval can help it.
result<approval_step> plan_named_host(session& s, const approve_arguments& a, host_state host,
                                      boot_preview& preview) {
  const auto command = "`custos host approve " + text::shell_operand(host.host);
  if (host.state == "quarantined")
    return make_error(errc::forbidden, host.host +
                                           " is in quarantine, which an administrator ends "
                                           "with `custos host quarantine " +
                                           text::shell_operand(host.host) + " off`");
  if (is_check_of_tpm(host.check) && !includes_tpms(s, a)) {
    const auto untrusted = "the TPM of " + host.host + " is not trusted for it. ";
    if (!host.awaits_approval && s.uses_nodes())
      return make_error(errc::attestation_failed, untrusted + "Only a coordinator can trust it");
    if (!host.awaits_approval)
      return field_error(errc::invalid_argument, "--trust-tpm",
                         untrusted + "To see it, run " + command +
                             " --dry-run`, and to trust it, " + command + " --trust-tpm --yes`");
    host.check.clear();
  }
  if (const auto kind = rollback_of(s, host.host); kind != rollback_kind::none) {
    if (a.like)
      return field_error(errc::invalid_argument, "--like",
                         host.host + " has returned to a snapshot. Approve it without this option");
    return approval_step{.host = host.host, .rollback = kind};
  }
  if (host.check == checks::clock)
    return make_error(errc::attestation_failed,
                      host.host + " is refused for its TPM's clock, and has to wait or leave its "
                                  "quarantine first. `custos host list` shows which");
  return plan_approval(s, host, preview);
}

/// Returns the steps for the named hosts, followed by those that --all or --like adds. `settled`
/// gets the named hosts that are accepted and have announced nothing.
result<approval_plan> plan_of(session& s, const approve_arguments& a,
                              std::vector<std::string>& settled) {
  const bool adds_others = a.all || a.like;
  CUSTOS_TRY(const auto all,
             confirmed_hosts(s, adds_others ? std::span<const std::string>() : std::span(a.hosts)));
  approval_plan out;
  boot_preview preview(s);
  for (const auto& name : a.hosts) {
    CUSTOS_TRY(const auto host, find_named_host(s, all, name));
    CUSTOS_TRY(auto step, plan_named_host(s, a, host, preview));
    const bool is_accepted =
        host.state == "attested" || (host.state == "away" && host.accepted_boots.has_value());
    if (!is_accepted || !(step.is_idle() || step.change.empty())) {
      out.push_back(std::move(step));
      continue;
    }
    settled.push_back(name);
    if (host.state == "away")
      s.warn(name + " is not connected. If it has a new mainboard, start it with its recovery key "
                    "first, and try again after a minute");
  }
  if (!adds_others || (a.like && (out.empty() || out.front().is_idle())))
    return out;
  if (a.like && out.front().change.empty() && !out.front().preview)
    return make_error(errc::unsupported,
                      "the nodes do not report how host " + out.front().host +
                          " differs from its image: approve each host by itself");
  if (a.all)
    for (const auto& step : rollbacks_among(s, all))
      report_left_out(s, step.host, rollback_advice(step));
  auto others = waiting_among(all, true);
  std::erase_if(others,
                [&a](const host_state& host) { return std::ranges::contains(a.hosts, host.host); });
  if (!includes_tpms(s, a))
    leave_out_tpms(others);
  for (auto& step : plan_approvals(s, others, preview))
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

/// Ends --like for a host whose own boot is approved already, as by an operator. Only its firmware
/// is then left. That may include what was approved for this host alone, so --yes does not cover
/// it.
result<void> offer_firmware_left(session& s, const approve_arguments& a, bool is_firmware_new) {
  const auto& host = a.hosts.front();
  const auto offer =
      s.uses_nodes() ? make_error(errc::unavailable, "") : read_firmware_offer(s, host);
  if (!offer || !offer->change.empty() || offer->adds.empty())
    return {};
  if (!is_firmware_new || a.dry_run || !asks_person(s) ||
      lacks_privilege(s, "TrustedAdmin.ConfigureHostMetadata")) {
    s.warn("the firmware of " + host +
           " is approved for that host only. To share it, run `custos "
           "image firmware " +
           text::shell_operand(offer->image) + " --from " + text::shell_word(host) +
           "` as an administrator");
    return {};
  }
  CUSTOS_CHECK(require_consent(s, text::printable("The boot of " + host + " is approved already. " +
                                                  describe_offer(*offer))));
  s.remarks().has_consent = true;
  return approve_firmware(s, *offer);
}

void add_done(const session& s, bj::object approved, bj::array& done) {
  if (s.options().output != "json")
    show_approved(s, approved);
  done.push_back(std::move(approved));
}

/// Takes the named hosts without a waiting boot out of the plan. The nodes change nothing for them,
/// so this fails before the first write if one is refused for another reason.
result<void> settle_idle_hosts(session& s, const approve_arguments& a, approval_plan& plan,
                               bj::array& done) {
  const auto is_named_and_idle = [&a](const approval_step& step) {
    return step.is_idle() && std::ranges::contains(a.hosts, step.host);
  };
  for (const auto& step : plan)
    if (is_named_and_idle(step)) {
      CUSTOS_TRY(auto confirmed, approve_step(s, step));
      add_done(s, std::move(confirmed), done);
    }
  std::erase_if(plan, is_named_and_idle);
  return {};
}

result<void> carry_out_plan(session& s, const approve_arguments& a, approval_plan plan,
                            const std::optional<protocol::firmware_offer>& firmware, bool was_shown,
                            bj::array done) {
  const bool is_json = s.options().output == "json";
  if (a.hosts.size() == 1 && !plan.empty()) { // With --like, the others depend on this one.
    CUSTOS_TRY(auto approved, approve_step(s, plan.front()));
    add_done(s, std::move(approved), done);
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
  if (a.dry_run || std::ranges::none_of(plan, has_tpm) ||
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
result<void> drop_forbidden_moves(session& s, const approve_arguments& a, approval_plan& plan) {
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
      report_left_out(s, step.host, advice);
    else
      return make_error(errc::forbidden, "your role may not approve this boot of " + step.host +
                                             ", because " + advice);
  }
  std::erase_if(plan, [&](const approval_step& step) {
    return is_forbidden(step) && std::ranges::count(a.hosts, step.host) == 0;
  });
  return {};
}

/// A dry run exits with 0 even if it leaves hosts out, so that a script can read its ids.
void show_dry_run(session& s, const approval_plan& plan, const std::vector<std::string>& settled,
                  const std::string& also) {
  s.set_exit_code(0);
  if (s.options().output == "json")
    return s.show(json_of_plan(plan));
  for (const auto& host : settled)
    show_approved(s, unchanged_approval(host));
  std::cout << describe_plan(plan) << also << describe_ids(plan);
}

/// Starts the approval of one boot in the background, and prints the id of its task.
result<void> approve_as_task(session& s, const approve_arguments& a, const approval_plan& plan) {
  if (a.hosts.size() != 1 || a.like || plan.front().preview ||
      plan.front().rollback != rollback_kind::none)
    return s.without_task();
  CUSTOS_CHECK(confirm_plan(s, a, plan, ""));
  CUSTOS_TRY(const auto task, send_approval(s, plan.front()));
  s.show(task);
  return {};
}

result<void> approve_planned(session& s, const approve_arguments& a) {
  if (a.hosts.size() != 1 || a.like || a.dry_run)
    CUSTOS_CHECK(s.without_task());
  std::vector<std::string> settled;
  CUSTOS_TRY(auto plan, plan_of(s, a, settled));
  const auto named = a.hosts.size() - settled.size();
  const bool has_rejected = leave_out_rejected(s, plan, named);
  CUSTOS_CHECK(drop_forbidden_tpms(s, a, plan));
  CUSTOS_CHECK(drop_forbidden_moves(s, a, plan));
  const bool is_model_approved = a.like && (plan.empty() || plan.front().is_idle());
  if (is_model_approved)
    CUSTOS_CHECK(offer_firmware_left(
        s, a, !plan.empty() && attestation::changes_firmware(plan.front().facts)));
  else if (a.like)
    leave_out_unusual(s, a.names, plan, 1, why_unusual(plan.front()));
  if (a.all && !a.dry_run)
    leave_out_unusual(s, a.names, plan, 0);
  if (a.all)
    leave_out_unreviewed(s, a.names, plan);
  // Firmware that is approved for the image would let the rejected hosts in as well.
  const bool shares_firmware = a.like && !is_model_approved;
  const auto firmware =
      shares_firmware && !has_rejected ? firmware_to_share(s, plan.front()) : std::nullopt;
  const auto also = firmware ? text::printable(describe_offer(*firmware)) + "\n" : "";
  if (shares_firmware && !firmware && attestation::changes_firmware(plan.front().facts))
    s.warn("this does not approve the firmware for other hosts. For that, run `custos image "
           "firmware IMAGE --from " +
           text::shell_word(a.hosts.front()) + "` afterwards, as an administrator");
  if (plan.empty() && settled.empty())
    report_none_waiting(s);
  if (a.dry_run) {
    for (const auto& step : std::span(plan).first(a.names.boots.empty() ? 0 : named))
      CUSTOS_CHECK(check_reviewed(a.names, step));
    show_dry_run(s, plan, settled, also);
    return {};
  }
  if (s.options().as_task && !plan.empty())
    return approve_as_task(s, a, plan);
  bj::array done;
  for (const auto& host : settled)
    add_done(s, unchanged_approval(host), done);
  CUSTOS_CHECK(settle_idle_hosts(s, a, plan, done));
  CUSTOS_TRY(const bool was_shown, confirm_plan(s, a, plan, also));
  return carry_out_plan(s, a, std::move(plan), firmware, was_shown, std::move(done));
}

/// Returns the name of the image that the approval makes, if any: "web" for web-1 on a site without
/// images.
std::string image_to_make(session& s, const approve_arguments& a) {
  if (!a.image.empty() || a.hosts.size() != 1 || a.withdraw || a.names.rollback ||
      !includes_tpms(s, a))
    return a.image;
  if (const auto images = present_images(s); !images || !images->empty())
    return "";
  const auto first_label = a.hosts.front().substr(0, a.hosts.front().find('.'));
  const auto name = text::trimmed(first_label, "0123456789-_");
  return name.empty() ? "hosts" : std::string(name);
}

/// Fails if an option cannot have an effect with these hosts.
result<void> check_approve_options(const approve_arguments& a) {
  const auto fails = [](const char* option, const char* expected) {
    return field_error(errc::invalid_argument, option, expected);
  };
  for (const auto& [option, is_given] :
       {std::pair{"--like", a.like}, std::pair{"--withdraw", a.withdraw},
        std::pair{"--as-image", !a.image.empty()}})
    if (is_given && a.hosts.size() != 1)
      return fails(option, "expected with the id of one host");
  for (const auto& [option, is_given] :
       {std::pair{"--boot", !a.names.boots.empty()}, std::pair{"--trust-tpm", a.names.trust_tpm}})
    if (is_given && a.hosts.empty() && !a.all)
      return fails(option, "expected with the ids of hosts, or with --all");
  if (!a.all && a.names.boots.size() > a.hosts.size())
    return fails("--boot", "expected at most one id for each host that you name");
  for (const auto& id : a.names.boots)
    if (id.empty() || id.find_first_not_of("0123456789abcdef") != std::string::npos)
      return fails("--boot", "expected an id that --dry-run prints, in hex digits");
  return {};
}

result<void> approve_hosts(session& s, const approve_arguments& given) {
  auto a = given;
  std::set<std::string> seen;
  std::erase_if(a.hosts, [&seen](const std::string& host) { return !seen.insert(host).second; });
  CUSTOS_CHECK(check_approve_options(a));
  if (a.image.empty())
    CUSTOS_CHECK(s.fall_back_to_nodes());
  if (const auto image = image_to_make(s, a); !image.empty())
    return approve_as_image(s, {a.hosts.front(), image, a.version, a.names, a.like, a.dry_run});
  if (a.hosts.empty() && !a.all)
    return list_waiting(s);
  if (a.withdraw)
    return withdraw_boots(s, a.hosts.front());
  return approve_planned(s, a);
}

} // namespace

void add_host_approve_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(group, "approve",
                                       "Show and accept the boots and TPMs of waiting hosts; "
                                       "without a host: list those that are waiting",
                                       approve_hosts);
  auto* const host = c->add_option("host", a.hosts, "Ids of the hosts");
  c->add_flag(
       "--all", a.all,
       "All waiting hosts with an ordinary boot; exits with 75 if it leaves out an unusual one")
      ->excludes(host);
  auto* const like = c->add_flag("--like", a.like,
                                 "Also all other waiting hosts with the same change. New firmware "
                                 "is approved for the whole image");
  auto* const image =
      c->add_option("--as-image", a.image,
                    "Show the host's TPM and boot, trust the TPM if no CA does, and "
                    "import the boot as an image with this name");
  image->needs(host);
  c->add_option("--image-version", a.version,
                "Version of that image, which is made if it does not exist; default: any that "
                "accepts the boot, or else 1")
      ->needs(image);
  add_yes_flag(c);
  auto* const boot =
      c->add_option("--boot", a.names.boots,
                    "Approve only the boots with these ids from --dry-run. A script needs this, "
                    "and the host's id, for an unusual boot or a move to another image")
          ->delimiter(',')
          ->allow_extra_args(false);
  auto* const rollback =
      c->add_flag("--rollback", a.names.rollback, "Accept that the host has returned to a snapshot")
          ->needs(host)
          ->excludes(like, image, boot);
  auto* const trust_tpm =
      c->add_flag("--trust-tpm", a.names.trust_tpm,
                  "With --yes: also trust unknown TPMs, and bind a named host to its new one");
  auto* const unchecked = add_unchecked_kernel_flag(c, a.names.unchecked_kernel)->needs(host);
  auto* const dry_run =
      c->add_flag("--dry-run", a.dry_run, "Show what would be trusted, and change nothing");
  c->add_flag("--withdraw", a.withdraw,
              "Withdraw all of the host's individually accepted boots, and invalidate its token "
              "immediately")
      ->excludes(like, image, dry_run, boot, rollback, trust_tpm, unchecked);
  add_host_reject_command(commands, group);
}

} // namespace custos::cli

// custos image updates: what hosts may change of their next boot without an administrator.

#include "actors/attestation/boot/image_match.hpp"
#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/tools/image_predict.hpp"
#include "adapters/text/printable.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/hosts/host_pages.hpp"
#include "cli/hosts/pending_boots.hpp"
#include "cli/images/host_boots.hpp"
#include "cli/images/image_commands.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/inputs.hpp"
#include "messages/protocol/document.hpp"

#include <boost/json.hpp>
#include <iostream>

namespace custos::cli {

namespace bj = boost::json;

/// The request that changes an image's update rule. A missing member stays as it is.
struct update_rule_change {
  std::optional<bj::array> signers, command_lines;
};
BOOST_DESCRIBE_STRUCT(update_rule_change, (), (signers, command_lines))

namespace {

struct updates_arguments {
  std::string name, state;
  std::vector<std::string> signers;
  std::vector<std::string> command_lines;
};

/// The guard withdraws announcements with the rule. This ends those that a silent node or an
/// earlier release has left, and warns if that fails.
void end_announcements(session& s, const std::vector<std::string>& images) {
  const auto ended = withdraw_pending_boots(s, images);
  if (!ended)
    s.warn("boots that hosts have already announced are still accepted: " +
           ended.failure().message + ". Repeat this command to end them.");
}

/// Returns the certificates that shim has used on a host of the image. The host could send any log,
/// so only measurements that the image itself has are read.
result<update_rule> signers_of_boot(session& s, const std::vector<std::string>& objects) {
  constexpr std::size_t asked_hosts_max = 5;
  CUSTOS_TRY(const auto hosts, read_hosts(s, {{"attested"}}));
  result<update_rule> out = make_error(errc::not_found, "no host is attested with it");
  std::size_t asked = 0;
  for (const auto& host : hosts) {
    const auto object = host.image.substr(0, host.image.find(' '));
    if (out || std::ranges::count(objects, object) == 0 || asked++ >= asked_hosts_max)
      continue;
    CUSTOS_TRY(const auto image, fetch_image(s, object));
    CUSTOS_TRY(const auto bank, attestation::bank_of(image));
    CUSTOS_TRY(const auto boot, fetch_host_boot(s, host.host));
    CUSTOS_TRY(auto log, eventlog::parse(boot.event_log));
    const auto* const known = attestation::judged_policy(image, attestation::secure_boot_pcr);
    for (auto& e : log.events)
      if (known == nullptr || std::ranges::count(known->events, to_bytes(log.digest(e, bank)),
                                                 &image_event::digest) == 0)
        e.type = eventlog::event_type::no_action;
    out = attestation::rule_of_distribution(log, bank);
  }
  return out;
}

result<bj::array> shown_signers(session& s, const std::string& image,
                                const std::vector<std::string>& objects) {
  const auto rule = signers_of_boot(s, objects);
  if (!rule)
    return field_error(errc::invalid_argument, "--signer",
                       "expected the certificates that kernels are signed under: image " + image +
                           " has none yet, and " + rule.failure().message);
  bj::array out;
  for (const auto& der : rule->signers) {
    CUSTOS_TRY(const auto signer, crypto::certificate_from_der(der));
    s.say("The boot of " + image + " is signed under " + signer.subject() + ".");
    out.emplace_back(signer.pem());
  }
  return out;
}

/// What is not given stays as it is. All versions have one rule: hosts run any of them.
result<bj::value> set_updates(session& s, const updates_arguments& a) {
  update_rule_change rule;
  if (a.state == "on") {
    if (!a.signers.empty()) {
      CUSTOS_TRY(const auto signers, read_certificates(a.signers));
      bj::array pems;
      for (const auto& one : signers)
        pems.emplace_back(one.pem());
      rule.signers = std::move(pems);
    }
    if (!a.command_lines.empty())
      rule.command_lines = list_of(a.command_lines);
  } else if (!a.signers.empty() || !a.command_lines.empty()) {
    return field_error(errc::invalid_argument, a.signers.empty() ? "--command-line" : "--signer",
                       "expected `on` beside it");
  }
  CUSTOS_TRY(const auto present, present_images(s));
  const auto objects = objects_called(present, a.name);
  // Without the right to read the image, the nodes report missing signers.
  if (a.state == "on" && a.signers.empty() &&
      !lacks_privilege(s, "TrustedAdmin.ConfigureHostMetadata"))
    if (const auto newest = fetch_image(s, objects.front()); newest && !newest->updates) {
      CUSTOS_TRY(rule.signers, shown_signers(s, a.name, objects));
      CUSTOS_CHECK(require_consent(s, "Its hosts may then boot every kernel and boot loader with "
                                      "such a signature, with any initrd."));
      s.remarks().has_consent = true;
    }
  const auto updates = a.state == "on" ? bj::value(protocol::encode(rule)) : bj::value();
  auto answer = change_images(s, objects, {{"updates", updates}});
  if (answer && a.state == "off" && !s.options().as_task && s.remarks().change.empty())
    end_announcements(s, objects);
  return answer;
}

} // namespace

void add_image_updates(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "updates",
      "Let hosts of an image update their kernel and boot loader without an administrator",
      set_updates);
  c->add_option("name", a.name, "Its name")->required();
  add_choice(c, "state", a.state, {"on", "off"},
             "on: the next boot that a host announces is accepted if it keeps to the rule; off: an "
             "administrator approves every other boot, including those already announced")
      ->required();
  add_file(c, "--signer", a.signers,
           "PEM file: certificates. Boot loaders and kernels signed by them or under them are "
           "accepted. Default: those that the image has, or else those of its boot")
      ->allow_extra_args(false);
  c->add_option(
       "--command-line", a.command_lines,
       "Arguments that the kernel may get, with * for any characters; repeatable. Default: "
       "those that the image has; none: only those that a host runs with")
      ->allow_extra_args(false);
  add_yes_flag(c);
}

} // namespace custos::cli

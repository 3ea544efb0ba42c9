// custos image updates: what hosts may change of their next boot without an administrator.

#include "adapters/text/printable.hpp"
#include "runtime/cli/commands.hpp"
#include "runtime/cli/hosts/pending_boots.hpp"
#include "runtime/cli/images/image_commands.hpp"
#include "runtime/cli/inputs.hpp"

#include <boost/json.hpp>
#include <iostream>

namespace custos::cli {

namespace bj = boost::json;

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

/// What is not given stays as it is. All versions have one rule: hosts run any of them.
result<bj::value> set_updates(session& s, const updates_arguments& a) {
  bj::value rule;
  if (a.state == "on") {
    bj::object given;
    if (!a.signers.empty()) {
      CUSTOS_TRY(const auto signers, read_certificates(a.signers));
      bj::array pems;
      for (const auto& one : signers)
        pems.emplace_back(one.pem());
      given["signers"] = std::move(pems);
    }
    if (!a.command_lines.empty())
      given["command_lines"] = list_of(a.command_lines);
    rule = std::move(given);
  } else if (!a.signers.empty() || !a.command_lines.empty()) {
    return field_error(errc::invalid_argument, a.signers.empty() ? "--command-line" : "--signer",
                       "expected `on` beside it");
  }
  const bj::object change{{"updates", std::move(rule)}};
  CUSTOS_TRY(const auto present, present_images(s));
  const auto objects = objects_called(present, a.name);
  auto answer = change_images(s, objects, change);
  if (!answer && a.signers.empty() && answer.failure().field == "/updates/signers")
    return field_error(errc::invalid_argument, "--signer",
                       "expected the certificates that kernels are signed under: image " + a.name +
                           " has none yet");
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
           "accepted. Default: those that the image has")
      ->allow_extra_args(false);
  c->add_option(
       "--command-line", a.command_lines,
       "Arguments that the kernel may get, with * for any characters; repeatable. Default: "
       "those that the image has; none: only those that a host runs with")
      ->allow_extra_args(false);
}

} // namespace custos::cli

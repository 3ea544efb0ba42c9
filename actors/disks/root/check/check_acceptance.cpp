// The checks of check-boot on whether the nodes will accept the next boot.

#include "actors/disks/root/check/boot_checks.hpp"
#include "actors/host/client/boot_digest.hpp"
#include "actors/host/client/settings_digest.hpp"
#include "adapters/bootloader/last_boot.hpp"
#include "adapters/bootloader/machine_files.hpp"
#include "adapters/bootloader/next_shim.hpp"
#include "adapters/bootloader/prediction.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/text/shell_word.hpp"
#include "messages/protocol/gateway/next_boot_wire.hpp"
#include "messages/protocol/host_report.hpp"

#include <boost/json.hpp>

namespace custos::root {

namespace {

constexpr std::size_t agent_text_bytes_max = 65536;

/// Returns a finding unless the host is attested now.
std::optional<boot_finding> check_attested(const check_request& request, const std::string& host) {
  auto status = host::ask_status(request.agent, request.thorough);
  if (!status)
    return boot_finding{"attestation", check_result::unknown,
                        "the agent does not report whether the host is attested: " +
                            status.failure().message,
                        "See `custos-host status`"};
  const auto member = [&status](const char* name) {
    const auto value = status->string(name, agent_text_bytes_max);
    return value ? *value : std::string();
  };
  // A host keeps its token, and so its state, after an attempt that failed.
  const auto why = member("error");
  if (member("state") == "attested" && why.empty())
    return std::nullopt;
  const auto problem =
      "the host cannot attest: " + (why.empty() ? "it is " + member("state") : why);
  if (member("check").empty())
    return boot_finding{"attestation", check_result::unknown, problem, "See `custos-host status`"};
  return boot_finding{"attestation", check_result::failed, problem,
                      "An administrator finds the reason with `custos host verdict " +
                          text::shell_operand(host) + "`"};
}

/// Returns a finding if the agent will start with other settings than those that were checked.
std::optional<boot_finding> check_agent_settings(const check_request& request) {
  auto standing = host::ask_agent(request.agent, boost::json::object{{"op", "standing"}});
  if (!standing) // The check of the attestation reports that.
    return std::nullopt;
  const auto read = standing->string("settings", agent_text_bytes_max);
  if (!read || read->empty() || *read == host::digest_of_settings())
    return std::nullopt;
  return boot_finding{"attestation", check_result::unknown,
                      std::string(host::settings_path) + " has changed since the agent started",
                      "Run `systemctl restart custos-host`, and check again"};
}

/// Returns the node's answer for this boot. Fails with errc::not_found if it was not announced.
result<next_boot_answer> announced_answer(const check_request& request,
                                          const predicted_boot& next) {
  auto last = host::ask_agent(request.agent, boost::json::object{{"op", "last-announcement"}});
  const auto digest =
      last ? last->string("digest", agent_text_bytes_max) : result<std::string>(last.failure());
  if (!digest || *digest != host::digest_of_boot(next))
    return make_error(errc::not_found, "it was not announced");
  if (const auto waits = last->boolean("waiting");
      request.thorough || (waits && *waits) || last->has("approved")) {
    // It may have been approved or withdrawn since. Only a boot that root has announced is sent
    // again, because a check must not make the nodes accept files that somebody has changed.
    auto question = gateway::json_of(next);
    question["op"] = "announce";
    CUSTOS_TRY(auto answer, host::ask_agent(request.agent, question));
    return gateway::read_next_boot_answer(std::move(answer));
  }
  return gateway::read_next_boot_answer(*std::move(last));
}

boot_finding check_next_boot(const check_request& request, const std::string& host, byte_view log,
                             const result<predicted_boot>& next) {
  const auto approve = "`custos host approve " + text::shell_operand(host) + "`";
  if (!next)
    return {"next-boot", check_result::unknown,
            "the next boot cannot be predicted: " + next.failure().message,
            "If kernel, initramfs or boot loader have changed, an administrator runs " + approve +
                " after the reboot"};
  if (const auto running = eventlog::parse(log);
      running && bootloader::measures_as_logged(*next, *running))
    return {"next-boot", check_result::ok, "the next boot measures the same as the running one"};
  const auto answer = announced_answer(request, *next);
  if (!answer)
    return {
        "next-boot", check_result::unknown,
        std::string(next->events.empty() ? "the next boot may differ" : "the next boot differs") +
            " from the running one, and no node has accepted it: " + answer.failure().message,
        "If you expect the change, run `custos-host announce`"};
  if (answer->accepted)
    return {.check = "next-boot",
            .text = "the next boot was announced and accepted: " + answer->detail,
            .is_accepted = true,
            .accepted_boot = answer->accepted_boot};
  if (answer->waiting)
    return {.check = "next-boot",
            .result = check_result::failed,
            .text = "the next boot needs approval: " + answer->detail,
            .advice = "Before the reboot, an administrator runs " + approve +
                      ". Then run `custos-host check-boot` again",
            .awaits_approval = true};
  return {"next-boot", check_result::failed, "the next boot needs approval: " + answer->detail,
          "An administrator runs " + approve +
              " after the reboot, unless a version of the image from `custos image "
              "predict` was imported for it, which a host cannot see"};
}

/// Returns a finding if a new shim may change PCR 7, which no announcement covers.
std::optional<boot_finding> check_new_shim(const check_request& request, const std::string& host,
                                           byte_view log, const result<predicted_boot>& next) {
  using bootloader::shim_effect;
  const auto running = eventlog::parse(log);
  if (!next || !running)
    return std::nullopt; // The check of the next boot reports these.
  const auto effect = bootloader::effect_of_new_shim(*next, *running, request.places);
  if (effect && *effect == shim_effect::none)
    return std::nullopt;
  const auto why = !effect ? "a new boot loader cannot be read: " + effect.failure().message
                   : *effect == shim_effect::newer_level
                       ? "the new shim applies a newer SbatLevel, which changes PCR 7"
                   : *effect == shim_effect::no_level
                       ? "a program without an SbatLevel has replaced shim, so PCR 7 may change"
                   : *effect == shim_effect::optional_level
                       ? "the new shim may apply a newer SbatLevel, which would change PCR 7"
                       : "the new shim lacks a certificate that has verified the running boot, so "
                         "PCR 7 may change";
  return boot_finding{
      "shim", check_result::unknown, why + ". A host cannot see whether its image accepts that",
      "Reboot one host of this kind with its recovery key at hand. If it is refused, "
      "an administrator runs `custos host approve " +
          text::shell_operand(host) + " --like`"};
}

bool grub_records_failures(const check_request& request) {
  const auto menu =
      bootloader::read_whole(request.places.boot / "grub/grub.cfg", bootloader::script_bytes_max);
  return menu && as_text(*menu).find("save_env recordfail") != std::string_view::npos;
}

} // namespace

void check_acceptance(const check_request& request, const std::string& host, byte_view log,
                      const result<predicted_boot>& next, boot_findings& out) {
  auto problem = check_attested(request, host);
  auto rest = request;
  rest.thorough = request.thorough && !problem; // An announcement would fail in the same way.
  out.push_back(problem ? *std::move(problem)
                        : boot_finding{"attestation", check_result::ok, "the host is attested"});
  if (auto changed = check_agent_settings(request))
    out.push_back(*std::move(changed));
  out.push_back(check_next_boot(rest, host, log, next));
  if (auto shim = check_new_shim(request, host, log, next))
    out.push_back(*std::move(shim));
  if (grub_records_failures(request))
    out.push_back(
        {"recordfail", check_result::warning,
         "GRUB records an unfinished boot in grubenv, so the boots after a reset in the initramfs "
         "measure differently. They are refused unless the host's image has a boot rule",
         "After such a reset, type the recovery key once; the running system then clears the "
         "record"});
}

} // namespace custos::root

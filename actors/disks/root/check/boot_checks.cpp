#include "actors/disks/root/check/boot_checks.hpp"

#include "actors/disks/datasets/commands.hpp"
#include "actors/disks/datasets/dataset_list.hpp"
#include "actors/disks/root/bind/refresh_root.hpp"
#include "actors/disks/root/check/check_circles.hpp"
#include "actors/disks/root/crypttab.hpp"
#include "actors/host/tpm/logs.hpp"
#include "adapters/bootloader/boot_menu.hpp"
#include "adapters/bootloader/prediction.hpp"
#include "adapters/bootloader/proxmox_esp.hpp"

#include <boost/json.hpp>

namespace custos::root {

namespace {

/// The longest that a hook of a package, or bind-root, waits for one answer of the agent.
constexpr unsigned hurried_answer_s = 3;

void report_to_agent(const host::agent_address& agent, const boot_findings& findings,
                     bool has_root) {
  auto report = findings.empty() ? boost::json::object() : summary_for(findings);
  report["op"] = "report-boot";
  if (!has_root)
    report["without_root"] = true;
  // If no agent runs, the findings show that already.
  if (const auto sent = host::ask_agent(agent, report);
      !sent && sent.failure().code != errc::unavailable)
    say("the result of the check is not in `custos-host status`: " + sent.failure().message);
}

void check_root_volumes(const check_request& request, const boot_settings& settings,
                        const boot_settings& data, const result<predicted_boot>& next,
                        bool is_running_boot, boot_check& out) {
  const auto identity = ask_identity(request.agent);
  const auto image = read_next_initramfs(next, request.places);
  check_initramfs(image, request.in, settings, identity, is_running_boot, out);
  if (image) {
    check_opened_volumes(*image, request.in, settings, out.findings);
    check_later_volumes(*image, request, data, out.findings);
    check_system_mounts(*image, settings, out.findings);
    out.findings.push_back(check_boot_network(*image, request.in, is_running_boot));
    check_firmware_inputs(*image, out.findings);
    check_resume(*image, settings, out.findings);
  }
  check_missing_volumes(image, request.in, settings, out.findings);
  check_bound_volumes(request, settings, identity, out.findings);
  check_circles(request.in, settings, out.findings);
}

} // namespace

result<boot_check> run_boot_checks(check_request request) {
  CUSTOS_TRY(const auto settings, load_settings(request.in));
  auto of_data = request.in;
  of_data.kind = host::volume_kind::data;
  of_data.settings = (std::filesystem::path(request.in.settings) / "../volumes").lexically_normal();
  boot_check out;
  const auto loaded = load_settings(of_data);
  if (!loaded)
    out.findings.push_back({"data-volumes", check_result::failed, loaded.failure().message,
                            "Delete that file, and bind each data volume again"});
  const auto data = loaded ? *loaded : boot_settings();
  const bool has_root = !settings.volumes.empty();
  const auto on_zfs = datasets::load_datasets(of_data);
  const bool has_datasets = !on_zfs || !on_zfs->datasets.empty();
  const bool has_boot_volume =
      has_root || has_datasets || std::ranges::any_of(data.volumes, [&](const auto& one) {
        return use_at_boot(request.crypttab, one.first, request.in.volumes + "/" + one.first) !=
               boot_use::none;
      });
  if (has_boot_volume || (request.thorough && !data.volumes.empty())) {
    const auto log = host::read_event_log(request.event_log);
    const auto places = log ? bootloader::with_proxmox_esp(*log, request.places) : log.failure();
    if (places)
      request.places = *places;
    const auto next = places ? bootloader::describe_next_boots(*log, request.places)
                             : result<predicted_boot>(places.failure());
    const auto running = log ? eventlog::parse(*log) : log.failure();
    if (has_root)
      check_root_volumes(request, settings, data, next,
                         next && running && bootloader::measures_as_logged(*next, *running), out);
    else
      check_later_volumes({}, request, data, out.findings);
    check_data_volumes(request, data, out.findings);
    datasets::check_all(request.agent, of_data, out.findings);
    const auto& data_host = data.host.empty() && on_zfs ? on_zfs->host : data.host;
    check_acceptance(request, has_root ? settings.host : data_host,
                     log ? byte_view(*log) : byte_view(), next, out.findings);
  }
  report_to_agent(request.agent, has_boot_volume ? out.findings : boot_findings(), has_root);
  return out;
}

void check_in_passing(check_request request, check_result least) {
  request.agent.wait_s = 0;
  request.agent.answer_s = hurried_answer_s;
  const auto checked = run_boot_checks(request);
  if (!checked)
    return say("the next boot cannot be checked: " + checked.failure().message);
  if (const auto lines = lines_for(checked->findings, least); lines.size() > 1)
    for (const auto& line : lines)
      say(line);
}

} // namespace custos::root

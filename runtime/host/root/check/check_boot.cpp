#include "runtime/host/root/check/check_boot.hpp"
#include "adapters/bootloader/boot_menu.hpp"

#include "actors/host/tpm/logs.hpp"
#include "adapters/bootloader/prediction.hpp"
#include "runtime/host/root/bind/refresh_root.hpp"
#include "runtime/host/root/check/boot_checks.hpp"
#include "runtime/host/root/check/check_circles.hpp"
#include "runtime/program/output.hpp"

#include <boost/json.hpp>
#include <iostream>
#include <memory>

namespace custos::root {

namespace {

/// The longest that a hook of a package, or bind-root, waits for one answer of the agent.
constexpr unsigned hurried_answer_s = 3;

struct check_arguments {
  check_request request;
  std::string boot = request.places.boot.string();
  std::string esp = request.places.esp.string();
  std::string crypttab = request.crypttab;
  std::string output = "text";
  bool quiet = false;
};

check_request request_for(const runtime::agent_address& agent, const folders& in,
                          const runtime::host_options& host) {
  check_request out;
  out.agent = agent;
  out.in = in;
  out.event_log = host.event_log;
  return out;
}

void report_to_agent(const runtime::agent_address& agent, const boot_findings& findings) {
  auto report = findings.empty() ? boost::json::object() : summary_for(findings);
  report["op"] = "report-boot";
  // If no agent runs, the findings show that already.
  if (const auto sent = runtime::ask_agent(agent, report);
      !sent && sent.failure().code != errc::unavailable)
    say("the result of the check is not in `custos-host status`: " + sent.failure().message);
}

/// Prints the answer and the findings from `least` up, unless the answer is a plain yes.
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

result<int> check_boot(check_arguments a) {
  if (a.quiet) {
    check_in_passing(a.request, check_result::unsafe);
    return runtime::exit_ok;
  }
  runtime::prepare_for_keys();
  a.request.thorough = true;
  CUSTOS_TRY(auto checked, run_boot_checks(a.request));
  auto& findings = checked.findings;
  if (findings.empty())
    findings.push_back({"volumes", check_result::unknown,
                        "no volume is bound, so Custos opens none at boot",
                        "If the initramfs asks for a passphrase, run `custos-host bind-root`"});
  if (a.output == "json")
    runtime::print_document(boost::json::serialize(document_for(findings)) + "\n");
  else
    for (const auto& line : lines_for(findings, check_result::ok))
      std::cout << line << "\n";
  return exit_code_for(findings);
}

void check_root_volumes(const check_request& request, const boot_settings& settings,
                        const boot_settings& data, const result<predicted_boot>& next,
                        bool is_running_boot, boot_check& out) {
  const auto identity = ask_identity(request.agent);
  const auto image = read_next_initramfs(next, request.places);
  check_initramfs(image, request.in, settings, identity, out);
  if (image) {
    check_opened_volumes(*image, request.in, settings, out.findings);
    check_later_volumes(*image, request, data, out.findings);
    check_system_mounts(*image, settings, out.findings);
    out.findings.push_back(check_boot_network(*image, request.in, is_running_boot));
  }
  check_missing_volumes(image, request.in, settings, out.findings);
  check_bound_volumes(request, settings, identity, out.findings);
  check_circles(request.in, settings, out.findings);
}

void add_check_folders(CLI::App* to, check_arguments& a) {
  add_folders(to, a.request.in);
  runtime::add_folder(to, "--boot", a.boot,
                      "Folder with kernels and the boot loader's configuration")
      ->capture_default_str();
  runtime::add_folder(to, "--esp", a.esp, "Folder of the EFI system partition")
      ->capture_default_str();
  runtime::add_file(to, "--crypttab", a.crypttab, "File that lists the system's encrypted volumes")
      ->capture_default_str();
}

} // namespace

result<boot_check> run_boot_checks(const check_request& request) {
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
  if (has_root || (request.thorough && !data.volumes.empty())) {
    const auto log = host::read_event_log(request.event_log);
    const auto next = log ? bootloader::describe_next_boots(*log, request.places)
                          : result<predicted_boot>(log.failure());
    const auto running = log ? eventlog::parse(*log) : log.failure();
    if (has_root)
      check_root_volumes(request, settings, data, next,
                         next && running && bootloader::measures_as_logged(*next, *running), out);
    else
      check_later_volumes({}, request, data, out.findings);
    check_data_volumes(request, data, out.findings);
    check_acceptance(request, has_root ? settings.host : data.host,
                     log ? byte_view(*log) : byte_view(), next, out.findings);
  }
  // Without a root volume, no timer would keep the report current.
  report_to_agent(request.agent, has_root ? out.findings : boot_findings());
  return out;
}

void check_after_binding(const runtime::agent_address& agent, const folders& in,
                         const runtime::host_options& host) {
  check_in_passing(request_for(agent, in, host), check_result::warning);
}

void add_check_commands(const command_adder& add, runtime::agent_address& agent,
                        const runtime::host_options& host) {
  const auto a = std::make_shared<check_arguments>();
  const auto parsed = [a, &agent, &host] {
    a->request = request_for(agent, a->request.in, host);
    a->request.places.boot = a->boot;
    a->request.places.esp = a->esp;
    a->request.crypttab = a->crypttab;
    return *a;
  };
  auto* c =
      add("check-boot",
          "Check whether this machine will come back by itself after a reboot; exit code 0 if it "
          "will, 1 if it will not, 75 if that is unknown or a recovery key is missing",
          [parsed] { return check_boot(parsed()); });
  add_check_folders(c, *a);
  runtime::add_choice(c, "--output", a->output, {"text", "json"}, "Format of the answer");
  c->add_flag(
      "--quiet", a->quiet,
      "For hooks of packages: print only problems, on standard error, wait 3 s for a node at "
      "most, and exit with 0 in any case");

  c = add("refresh-root",
          "Bring the headers of bound volumes up to date and check the next boot, as a timer does "
          "every hour; exit code 75 until a stale initramfs is rebuilt",
          [parsed] {
            runtime::prepare_for_keys();
            return refresh(parsed().request);
          });
  add_check_folders(c, *a);
}

} // namespace custos::root

#include "runtime/host/disks/check_commands.hpp"

#include "actors/disks/root/bind/refresh_root.hpp"
#include "actors/disks/root/check/boot_checks.hpp"
#include "adapters/process/output.hpp"
#include "runtime/host/consumer/agent_answers.hpp"

#include <boost/json.hpp>
#include <iostream>
#include <memory>

namespace custos::root {

namespace {

struct check_arguments {
  check_request request;
  std::string boot = request.places.boot.string();
  std::string esp = request.places.esp.string();
  std::string crypttab = request.crypttab;
  std::string output = "text";
  bool quiet = false;
};

check_request request_for(const host::agent_address& agent, const folders& in,
                          const runtime::host_options& host) {
  check_request out;
  out.agent = agent;
  out.in = in;
  out.event_log = host.event_log;
  return out;
}

result<int> check_boot(check_arguments a) {
  if (a.quiet) {
    check_in_passing(a.request, check_result::unsafe);
    return runtime::exit_ok;
  }
  host::prepare_for_keys();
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

void check_after_binding(const host::agent_address& agent, const folders& in,
                         const runtime::host_options& host) {
  check_in_passing(request_for(agent, in, host), check_result::warning);
}

result<void> check_without_root(const host::agent_address& agent,
                                const runtime::host_options& host) {
  CUSTOS_TRY(const auto root, load_settings(folders()));
  if (root.volumes.empty())
    CUSTOS_CHECK(run_boot_checks(request_for(agent, folders(), host)));
  return {};
}

void add_check_commands(const command_adder& add, host::agent_address& agent,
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
            host::prepare_for_keys();
            return refresh(parsed().request, [](const error& e) { return runtime::complain(e); });
          });
  add_check_folders(c, *a);
}

} // namespace custos::root

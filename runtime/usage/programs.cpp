#include "runtime/usage/programs.hpp"

#include <array>

namespace custos::runtime::usage {

namespace {

struct program_manual {
  const char* name;
  int section;
  const char* summary;
};

constexpr std::array programs{
    program_manual{"custos", 1, "command line for administrators of a Custos trust authority"},
    program_manual{"custos-coordinator", 8, "configures Custos clusters and their hosts"},
    program_manual{"custos-host", 8, "agent of a trusted host: attests it and hands out keys"},
    program_manual{"custos-kubernetes", 8, "KMS v2 plug-in for Kubernetes on an attested host"},
    program_manual{"custos-node", 8, "node of a Custos trust authority cluster"},
    program_manual{"custos-transit", 8, "serves Vault's transit API on an attested host"},
};

/// What is there under Debian's and systemd's conventions, and in no option.
void add_conventions(const std::string& program, manual_notes& to) {
  if (program == "custos" || program == "custos-host" || program == "custos-node")
    to.environment.emplace_back(
        "CREDENTIALS_DIRECTORY",
        "Set by systemd: the folder that has the files of `credential:NAME`.");
  if (program == "custos" || program == "custos-host" || program == "custos-transit")
    to.environment.emplace_back("CUSTOS_YES", "If it is 1, it has the effect of `--yes`.");
  if (program == "custos") {
    to.files = {{"/sys/kernel/security/tpm0/binary_bios_measurements",
                 "Boot log that `custos image export` reads by default."},
                {"/run/log/systemd/tpm2-measure.log",
                 "Log of systemd's measurements, read by the same command."}};
    return;
  }
  to.environment.emplace_back("NOTIFY_SOCKET", "Set by systemd: the socket on which the program "
                                               "reports that it is ready, and that it stops.");
  const auto file = "/etc/custos/" + program.substr(program.find('-') + 1) + ".toml";
  to.files = {{file, "Configuration of the system's service, which passes it as `--config`."}};
}

} // namespace

manual_notes manual_notes_of(const std::string& program, const std::string& examples) {
  manual_notes out;
  out.examples = examples;
  for (const auto& p : programs)
    if (p.name == program) {
      out.section = p.section;
      out.summary = p.summary;
    } else {
      out.see_also.emplace_back(p.name, p.section);
    }
  add_conventions(program, out);
  return out;
}

} // namespace custos::runtime::usage

#include "runtime/usage/short_help.hpp"

#include "runtime/usage/terminal_help.hpp"

#include <algorithm>
#include <unistd.h>

namespace custos::runtime::usage {

namespace {

constexpr const char* custos_help =
    R"(Custos decides which hosts get which keys, by what they booted.

Usage: custos COMMAND [OPTIONS]

Servers:
  init             Set up a site on its first server
  server token     Create a token for another server
  join             Add this server to a site
  server list      List the servers
  server remove    Remove a server that is lost or retired

People:
  admin token      Invite an administrator, an operator or an auditor
  login            Log in on this machine with a token
  password         Set your password for the web console
  admin list       List who has access
  admin remove     End a person's access

Hosts:
  host join-token  Create a token for new hosts
  host approve     Let in a new host, or one with a new boot or mainboard
  host list        List the hosts, and why any of them is refused
  host quarantine  Refuse all keys to a host, or end that
  host remove      Remove a host for good
  image updates    Accept signed kernel updates without an approval

Keys:
  key list         List the keys, and who has opened them
  key recover      Get back a key file that a host has lost
  provider rotate  Replace the primary key that protects the hosts' keys

Every day:
  status           Show whether anything needs attention
  undo             List recent changes, or reverse one
  report           Write a report for auditors

Losses and thefts:
  backup create    Back up the site now
  recover          Go on with this server after losing the others
  restore          Bring a site back from a backup
  cluster rekey    Replace the site's keys after a server was stolen

Common options:
  --json           Print JSON for scripts
  --yes            Confirm without being asked
  --site NAME      Before the command: use your login for another site

For the options of a command, add --help to it.
For all commands, options and exit codes, use --help-all.
)";

constexpr const char* custos_host_help =
    R"(Proves what this host has booted, and gets its keys from Custos.

Usage: custos-host COMMAND [OPTIONS]

This host:
  inspect            Check whether this machine can use Custos
  join               Join a site with a token
  status             Show whether this host gets keys, and if not, why

Keys and data volumes:
  get-key            Print a key, which is created the first time
  bind               Let Custos unlock an encrypted data volume
  unbind             Go back to unlocking it with a passphrase

Root disk:
  bind-root          Let Custos unlock the root disk at boot
  unbind-root        Go back to unlocking it with a passphrase
  check-boot         Check whether the host will come back from a reboot
  refresh-root       Update the root disk now, as happens every hour

For the options of a command, add --help to it.
For all commands, the agent's options and exit codes, use --help-all.
)";

} // namespace

void use_short_help(CLI::App& program) {
  const auto& name = program.get_name();
  if (name != "custos" && name != "custos-host")
    return;
  const auto* const all =
      program
          .add_flag_callback(
              "--help-all", [] { throw CLI::CallForHelp(); }, "Print all commands and options")
          ->configurable(false);
  program.get_help_ptr()->description("Print the everyday commands");
  program.formatter_fn([all, full = program.get_formatter()](
                           const CLI::App* app, const std::string& path, CLI::AppFormatMode mode) {
    auto out = full->make_help(app, path, mode);
    if (all->count() == 0) {
      const std::string everyday = path == "custos" ? custos_help : custos_host_help;
      return ::isatty(STDOUT_FILENO) != 0
                 ? everyday
                 : everyday +
                       "\n---- The rest is for scripts. A terminal does not show it. ----\n\n" +
                       out;
    }
    return out.insert(std::min(out.rfind("\nExamples:"), out.size()), commands_of_groups(*app));
  });
}

} // namespace custos::runtime::usage

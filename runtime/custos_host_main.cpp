// custos-host: the agent on every trusted host, and the way local consumers get keys from it.

#include "actors/host/tpm/logs.hpp"
#include "adapters/bootloader/boot_menu.hpp"
#include "adapters/bootloader/proxmox_esp.hpp"
#include "messages/config_commands.hpp"
#include "runtime/host/consumer/agent_answers.hpp"
#include "runtime/host/consumer/commands.hpp"
#include "runtime/host/consumer/login_token.hpp"
#include "runtime/host/consumer/yes_flag.hpp"
#include "runtime/host/disks/disk_commands.hpp"
#include "runtime/host/host_process.hpp"
#include "runtime/host/inspect.hpp"
#include "runtime/host/software/software_commands.hpp"
#include "runtime/program/log.hpp"
#include "runtime/program/machine_name.hpp"
#include "runtime/program/option_values.hpp"

#include <iostream>

namespace {

using namespace custos;
using namespace custos::runtime;

int run(host_options options) {
  if (const auto code = start_process("custos-host", options.common))
    return *code;
  if (!options.name.empty() && !is_host_name(options.name)) {
    log_error("host.start_failed",
              {{"field", "--name"}, {"detail", "expected 1 to 128 of A-Z a-z 0-9 . _ -"}});
    return exit_configuration;
  }
  options.addresses = addresses_or_own(std::move(options.addresses));
  return run_server("host", make_host(options));
}

bool is_rewrapped(json::object& answer) {
  auto pending = answer.integer("pending", 0, INT64_MAX);
  auto failed = answer.integer("failed", 0, INT64_MAX);
  auto why = answer.string("error", 65536);
  return pending && *pending == 0 && failed && *failed == 0 && why && why->empty();
}

/// The commands of local consumers.
class commands {
public:
  commands(program& app, const host_options& options) : app_(app) {
    add_get_key();
    add_put_key();
    add_exec();
    add_token();
    add_question("status",
                 "Show the state of the running agent; exit code 0 if the host is attested",
                 is_attested);
    add_question("attest", "Attest again now; exit code 0 if the host is attested", is_attested);
    add_join();
    add_inspect(options);
    add_announce();
    add_question(
        "rewrap",
        "Re-encrypt the ciphertext files of --rewrap, and those in /etc/custos/keys "
        "and --credentials, under the current primary keys; exit code 1 if any file is not updated",
        is_rewrapped);
    root::add_commands(std::bind_front(&commands::add, this), agent_, options);
    add_vm();
    add_software();
  }

  /// The exit code of the command that was given, if one was.
  std::optional<int> run(const host_options& options) {
    agent_.socket = options.socket;
    event_log_ = options.event_log;
    for (const auto& [command, what] : commands_)
      if (command->parsed()) {
        const auto code = what();
        return code ? *code : complain(code.failure());
      }
    return std::nullopt;
  }

private:
  CLI::App* add(const char* name, const char* description, std::function<result<int>()> what) {
    auto* const c = app_.app().add_subcommand(name, description);
    commands_.emplace_back(c, std::move(what));
    return c->fallthrough()->configurable(false);
  }

  void add_question(const char* op, const char* description, bool (*good)(json::object&)) {
    add(op, description, [this, op, good] { return print_answer(agent_.socket, op, good); });
  }

  /// Lets the arguments of a command be names of other commands, as in `get-key bind`.
  void allow_command_names(CLI::App* in) {
    in->preparse_callback([this](std::size_t) { app_.app().require_subcommand(0, 1); });
  }

  void add_wait(CLI::App* to) {
    add_number(to, "--wait-seconds", agent_.wait_s, 0, 3600,
               "How long to wait for the agent, for attestation and for a node");
  }

  /// An empty context is one, too.
  static void add_context(CLI::App* to, key_source& of, const std::string& description) {
    to->add_option_function<std::string>(
        "--context", [&of](const std::string& text) { of.context = text; }, description);
  }

  static void add_disk(CLI::App* to, key_source& of) {
    to->add_option("--disk", of.disk,
                   "Device that the key opens, such as /dev/vdb; `custos key list` shows it");
  }

  static void add_owner(CLI::App* to, key_source& of) {
    to->add_flag("--private", of.is_private,
                 "Give a new ciphertext file mode 0600, so that other users of the agent cannot "
                 "open its key");
    to->add_option("--owner", of.owner,
                   "Who can open a new key: host (this host only), group:NAME (a host group) or "
                   "shared (every host that the provider admits); default: the provider decides");
  }

  void add_inspect(const host_options& options) {
    const auto bundle = std::make_shared<std::string>();
    auto* const c =
        add("inspect",
            "Check without any server whether this machine can use Custos; exit code 0 if it can",
            [bundle, &options] { return inspect_machine(options, *bundle); });
    add_file(c, "--bundle", *bundle,
             "Save an anonymised description of the machine for a bug report");
  }

  void add_join() {
    auto* const c = add(
        "join", "Join the site that issued a token; exit code 0 if the host is then attested",
        [this]() -> result<int> {
          if (!for_join_.token.empty())
            return join_cluster(agent_, for_join_);
          std::cerr << "custos-host: join needs a token or --token-file. `custos host join-token` "
                       "creates one\n";
          return exit_usage;
        });
    allow_command_names(c);
    auto* const token =
        c->add_option("token", for_join_.token,
                      "Token from `custos host join-token`, or the path of a file with one; -: "
                      "standard input");
    c->add_option_function<std::string>(
         "--token-file",
         [this](const std::string& file) {
           for_join_.token = file == "-" || file.starts_with('/') ? file : "./" + file;
         },
         "File with the token, which keeps it out of the process list")
        ->type_name("FILE")
        ->excludes(token);
    c->add_option("--url", for_join_.url,
                  "URL at which the coordinator reaches this host, https://host:port; default: the "
                  "agent connects to the coordinator, unless it is listening on a port");
    add_wait(c);
  }

  void add_announce() {
    for_announce_.predict = [this]() -> result<predicted_boot> {
      CUSTOS_TRY(const auto log, host::read_event_log(event_log_));
      CUSTOS_TRY(const auto places, bootloader::with_proxmox_esp(log, {boot_, esp_}));
      return bootloader::describe_next_boots(log, places);
    };
    auto* const c = add("announce",
                        "Announce what this host will measure at its next boot, so that it keeps "
                        "its keys after an update of kernel, initrd or boot loader; exit code 0 if "
                        "the next boot is accepted, 75 if an administrator has to approve it",
                        [this] { return announce_next_boot(agent_, for_announce_); });
    add_folder(c, "--boot", boot_, "Folder with kernels and the boot loader's configuration")
        ->capture_default_str();
    add_folder(c, "--esp", esp_, "Folder of the EFI system partition")->capture_default_str();
    c->add_flag("--quiet", for_announce_.quiet,
                "For package hooks: print only what needs attention, and exit with 0 in any "
                "case. Nothing happens if the agent does not run or the host has not joined");
    add_wait(c);
  }

  void add_vm() {
    auto* const vm = app_.app().add_subcommand("vm", "Manage this host's libvirt virtual machines");
    vm->fallthrough()->configurable(false)->require_subcommand(1);
    const auto add_to_vm = [this, vm](const char* name, const char* description) {
      auto* const c = vm->add_subcommand(name, description)->fallthrough()->configurable(false);
      commands_.emplace_back(c, [this, name] { return run_vm_command(agent_, name, for_vm_); });
      return c;
    };
    auto* const c = add_to_vm("encrypt", "Encrypt the disks and the TPM of a machine that is shut "
                                         "off, with keys that only attested hosts get");
    c->add_option("name", for_vm_.name, "The machine, as `virsh list --all` names it")->required();
    c->add_option("--provider", for_vm_.provider, "Key provider for the machine's keys")
        ->capture_default_str();
    add_to_vm("list", "Show which machines are encrypted, and list any unencrypted parts");
  }

  void add_software() {
    auto* const group = app_.app().add_subcommand(
        "software", "Prove to the site that this host runs only packaged software");
    group->fallthrough()->configurable(false)->require_subcommand(1);
    const auto add_to_group = [this, group](const char* name, const char* description,
                                            std::function<result<int>()> what) {
      auto* const c = group->add_subcommand(name, description)->fallthrough()->configurable(false);
      commands_.emplace_back(c, std::move(what));
      return c;
    };
    for (auto* const c :
         {add_to_group("on",
                       "Upload the installed packages, and measure all code from the next boot on",
                       [this] { return start_measuring(agent_, for_software_); }),
          add_to_group("off", "Stop uploading packages, and stop measuring at the next boot",
                       [this] { return stop_measuring(for_software_); })})
      c->add_flag("--no-rebuild", for_software_.keeps_initramfs,
                  "Leave it to you to rebuild the initramfs");
    add_yes_flag(group->get_subcommand("off"), for_software_.yes);
    auto* const c = add_to_group(
        "upload",
        "Upload the installed packages that the site lacks; exit code 0 if it then has all",
        [this] { return upload_software(agent_, for_software_); });
    auto* const for_apt = c->add_flag(
        "--from-apt", for_software_.is_from_apt,
        "For apt's hook: upload the files that standard input names, or keep them for later");
    c->add_flag("--if-needed", for_software_.only_if_needed,
                "For the timer: upload what was kept, and search further only if the host has "
                "foreign files")
        ->excludes(for_apt);
  }

  void add_get_key() {
    auto* const c =
        add("get-key", "Open the key of a ciphertext file, or create a new key", [this] {
          host::prepare_for_keys();
          return get_key(agent_, for_get_);
        });
    c->add_option("--provider", for_get_.from.provider,
                  "Key provider for a new key; a ciphertext names its own");
    auto* const file =
        add_file(c, "--ciphertext", for_get_.from.ciphertext, "File with the ciphertext");
    c->add_flag("--create", for_get_.create,
                "Create a new key if the ciphertext file does not exist")
        ->needs(file);
    auto* const new_file =
        add_file(c, "--ciphertext-out", for_get_.ciphertext_out,
                 "Create a new key and write its ciphertext to this file, which must not exist")
            ->excludes(file);
    c->add_option(
         "name", for_get_.name,
         "Name of a key in /etc/custos/keys. If it never existed, it is created, by default "
         "with the provider disk")
        ->excludes(file)
        ->excludes(new_file);
    allow_command_names(c);
    c->add_flag("--new", for_get_.is_new, "Create a different key for a name whose file is gone")
        ->needs("name");
    add_owner(c, for_get_.from);
    add_disk(c, for_get_.from);
    add_context(c, for_get_.from,
                "Text bound to the key, without which it cannot be opened. It is kept in "
                "FILE.context when the key is created, and read from there");
    add_number(c, "--bytes", for_get_.key_bytes, 16, 64, "Length of the key in bytes")
        ->each([this](const std::string&) { for_get_.has_key_bytes = true; });
    add_file(c, "--out", for_get_.to.out,
             "Output for the key: a file on tmpfs (mode 0400); -: standard output")
        ->capture_default_str();
    add_choice(c, "--format", for_get_.to.format, {"raw", "hex", "base64", "systemd-credential"},
               "Format of the key. systemd-credential: raw, with --out FOLDER/NAME; the folder is "
               "created");
    add_wait(c);
    c->add_flag("--force", for_get_.to.force,
                "Write the key even to a terminal or to a file on a disk");
    add_yes_flag(c, for_get_.to.yes);
  }

  void add_put_key() {
    auto* const c = add("put-key", "Encrypt an existing key of your own", [this] {
      host::prepare_for_keys();
      return runtime::put_key(agent_, for_put_);
    });
    c->add_option("--provider", for_put_.to.provider, "Key provider that protects the key")
        ->required();
    add_file(c, "--ciphertext", for_put_.to.ciphertext,
             "File for the ciphertext; one that exists must have the same key")
        ->required();
    add_file(c, "--in", for_put_.in, "File with the key; -: standard input")->capture_default_str();
    add_choice(c, "--format", for_put_.format, {"raw", "hex", "base64"},
               "Format of the key in that file");
    add_owner(c, for_put_.to);
    add_disk(c, for_put_.to);
    add_context(c, for_put_.to,
                "Text bound to the key, without which it cannot be opened; kept in FILE.context");
  }

  void add_exec() {
    auto* const c =
        add("exec",
            "Run a program with keys in files that exist only in memory. Their paths replace "
            "{NAME} in its arguments, and are in its environment as CUSTOS_KEY_NAME",
            [this] {
              host::prepare_for_keys();
              return exec_with_keys(agent_, for_exec_);
            });
    c->add_option("--key", for_exec_.keys,
                  "NAME=FILE: a name for the key, and its ciphertext file; may be repeated")
        ->type_name("NAME=FILE")
        ->allow_extra_args(false) // or it would eat the --
        ->take_all()
        ->required();
    add_wait(c);
    allow_command_names(c);
    c->add_option("program", for_exec_.command, "Program and arguments, after --")
        ->required()
        ->take_all();
  }

  void add_token() {
    auto* const c =
        add("token", "Print a short-lived token with which this host logs in to another service",
            [this] { return print_login_token(agent_, for_token_); });
    c->add_option("--audience", for_token_.audience,
                  "Service that will accept the token; one of the host's groups must allow it")
        ->required();
    add_choice(c, "--format", for_token_.format, {"jwt", "kubernetes"},
               "Format of the token. kubernetes: an ExecCredential for a kubeconfig");
    add_wait(c);
  }

  program& app_;
  std::vector<std::pair<CLI::App*, std::function<result<int>()>>> commands_;
  host::agent_address agent_;
  get_key_options for_get_;
  put_key_options for_put_;
  exec_options for_exec_;
  login_token_options for_token_;
  join_options for_join_;
  announce_options for_announce_;
  vm_options for_vm_;
  software_options for_software_;
  std::string event_log_;
  std::string boot_ = "/boot";
  std::string esp_ = "/boot/efi";
};

void add_options(program& app, host_options& options) {
  app.option(
      "--name", options.name,
      "Host name used in tokens; defaults to the name it joined with, or else the machine's");
  app.folder("--data-dir", options.data_dir, "Data directory");
  app.option("--listen", options.listen,
             "Address:port of the management API; none: connect to the coordinator instead; auto: "
             "none, but [::]:443 with --management-ca or after a join with a URL");
  app.option("--coordinator", options.coordinator,
             "The coordinator's URL; defaults to the one in the join token");
  app.file("--management-ca", options.management_ca,
           "PEM file: issuer of the coordinator's client certificate; a host that joins with a "
           "token needs none");
  app.option("--managers", options.managers,
             "Common names of client certificates that may configure this host");
  app.option("--addresses", options.addresses,
             "DNS names and IP addresses of this host, first the one for the coordinator; empty: "
             "the machine's full name, and 127.0.0.1");
  app.file("--socket", options.socket, "Unix socket for local programs");
  app.option("--allowed-uids", options.allowed_uids,
             "Names or ids of users, besides root and the agent's own, that may get keys")
      ->transform(user_names_as_ids());
  app.option("--allowed-gids", options.allowed_gids,
             "Names or ids of groups whose members may get keys")
      ->transform(group_names_as_ids());
  app.file("--credential-socket", options.credential_socket,
           "Unix socket for LoadCredential= of systemd units; empty: none");
  app.folder("--credentials", options.credentials,
             "Folder with the ciphertexts of these credentials, as UNIT/NAME.ckek");
  app.file("--rewrap", options.rewrap,
           "Ciphertext files to re-encrypt when the primary key changes: files, patterns, or "
           "folders of .ckek files");
  app.option("--rewrap-check-seconds", options.rewrap_check_s,
             "How often to check for a new primary key")
      ->check(CLI::Range(1, 86400));
  app.option("--tcti", options.tcti, "TPM to use, in tss2-tctildr syntax");
  app.file("--tpm-owner-password-file", options.tpm_owner_password_file,
           "File with the password of the TPM's owner hierarchy, or credential:NAME; empty: no "
           "password");
  app.file("--tpm-endorsement-password-file", options.tpm_endorsement_password_file,
           "File with the password of the TPM's endorsement hierarchy, or credential:NAME");
  app.file("--event-log", options.event_log, "The kernel's boot event log");
  app.file("--ima-log", options.ima_log,
           "The kernel's IMA log, binary or ASCII; leave empty to send none");
  app.file("--os-log", options.os_log, "systemd's measurement log; leave empty to send none");
  app.option("--ek", options.ek, "Endorsement key; auto: the first whose certificate is in the TPM")
      ->check(CLI::IsMember({"auto", "rsa-2048", "ecc-p256", "rsa-3072", "ecc-p384"}));
  app.option("--ak-algorithm", options.ak_algorithm, "Algorithm of a new attestation key")
      ->check(CLI::IsMember({"ecdsa-p256", "ecdsa-p384", "rsassa-2048", "rsapss-2048",
                             "rsassa-3072", "rsapss-3072"}));
  app.option("--ak-handle", options.ak_handle,
             "Persistent handle of the attestation key in the TPM; none: the key is kept only in "
             "its file");
  app.option("--pcrs", options.pcrs,
             "PCRs that are quoted, in every active bank. PCR 10 is added if there is an IMA log");
  app.file("--reporting-token", options.reporting_token,
           "File for a token to show to other systems; it cannot be used to get keys");
  app.add_common(options.common);
}

/// A list ends at the name of a command, but `--allowed-uids www bind` predates the command `bind`.
/// Only the agent uses these lists, so the newer commands are not needed along with them.
void keep_list_values(CLI::App& app, std::span<char*> arguments) {
  const auto is_list = [](std::string_view argument) {
    return argument.starts_with("--allowed-") || argument.starts_with("--managers") ||
           argument.starts_with("--addresses") || argument == "--rewrap";
  };
  if (std::ranges::any_of(arguments, is_list))
    for (const auto* const name : {"bind", "unbind", "token", "software"})
      app.get_subcommand(name)->disabled();
}

} // namespace

int main(int argc, char** argv) try {
  host_options options;
  program app("custos-host",
              "The agent of a trusted host: attests the host with its TPM, renews its token, and "
              "hands keys to local programs.",
              "  custos-host --config /etc/custos/host.toml\n"
              "  custos-host --name web-1 --management-ca ca.pem --listen 192.0.2.7:443\n"
              "  custos-host get-key --ciphertext volume.ckek --create --provider disk | "
              "cryptsetup luksFormat --key-file - ...\n"
              "  custos-host get-key --ciphertext volume.ckek | cryptsetup open --key-file - ...\n"
              "  custos-host put-key --provider disk --ciphertext db.ckek --in db.key\n"
              "  custos-host exec --key db=db.ckek -- server --key-file {db}\n"
              "  custos-host bind-root /dev/vda2\n"
              "  custos-host vm encrypt db-1\n"
              "  custos-host join TOKEN\n"
              "  custos-host announce\n"
              "  custos-host status\n");
  add_options(app, options);
  commands consumer(app, options);
  app.add_completion();
  keep_list_values(app.app(), {argv, static_cast<std::size_t>(argc)});
  if (const auto code = app.parse(argc, argv))
    return *code;
  if (const auto code = consumer.run(options))
    return *code;
  return run(std::move(options));
} catch (const std::exception& e) {
  std::cerr << "custos-host: " << e.what() << "\n";
  return exit_internal;
}

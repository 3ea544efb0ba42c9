#include "runtime/host/disks/disk_commands.hpp"

#include "actors/disks/datasets/commands.hpp"
#include "actors/disks/root/bind/given_up_keys.hpp"
#include "actors/disks/root/bind/refresh_root.hpp"
#include "actors/disks/root/bind/volume_key.hpp"
#include "actors/disks/volumes/data_volume.hpp"
#include "adapters/zfs/datasets.hpp"
#include "runtime/host/consumer/agent_answers.hpp"
#include "runtime/host/consumer/yes_flag.hpp"
#include "runtime/host/disks/boot_agent.hpp"
#include "runtime/host/disks/check_commands.hpp"
#include "runtime/host/disks/guest_commands.hpp"

#include <memory>

namespace custos::root {

namespace {

struct arguments {
  folders in;
  bind_options to_bind;
  unbind_options to_unbind;
  restore_options to_restore;
  std::string device;
  std::string recipient_key;
  std::string root_dir = "/";
  int token = 0;
};

void add_device(CLI::App* to, std::string& device) {
  runtime::add_file(to, "device", device, "The LUKS2 volume, such as /dev/vda2")->required();
}

/// Adds to the help of the operand that it may be a dataset.
void allow_dataset(CLI::App* to) {
  auto* const device = to->get_option("device");
  device->description(device->get_description() + "; or an encrypted ZFS dataset, as POOL/DATASET");
}

void add_settings_folder(CLI::App* to, folders& in) {
  runtime::add_folder(to, "--settings-dir", in.settings,
                      "Folder with the settings to copy into the initramfs")
      ->capture_default_str();
}

void add_run_folder(CLI::App* to, folders& in) {
  runtime::add_folder(to, "--run-dir", in.run, "Folder in memory that the initramfs passes on")
      ->capture_default_str();
}

void add_root_folder(CLI::App* to, std::string& root_dir) {
  runtime::add_folder(to, "--root-dir", root_dir, "Folder where the root file system is mounted")
      ->capture_default_str();
}

void add_volumes_folder(CLI::App* to, folders& in) {
  runtime::add_folder(to, "--volumes-dir", in.volumes, "Folder that lists volumes by UUID")
      ->capture_default_str();
}

void add_passphrase_options(CLI::App* to, std::string& password_file, std::string& key_file,
                            const std::string& otherwise) {
  auto* const password = runtime::add_file(
      to, "--password-file", password_file,
      "File with an existing passphrase; -: standard input; default: " + otherwise);
  runtime::add_file(to, "--key-file", key_file,
                    "Key file of the volume, used byte for byte as cryptsetup does; -: standard "
                    "input")
      ->excludes(password);
}

void add_bind_options(CLI::App* to, bind_options& o) {
  add_device(to, o.device);
  to->add_option("--provider", o.provider,
                 "Key provider for the volume's key; a bound volume keeps its own")
      ->each([&o](const std::string&) { o.has_provider = true; })
      ->capture_default_str();
  add_passphrase_options(to, o.password_file, o.key_file, "ask");
  runtime::add_file(to, "--crypttab", o.crypttab, "File whose entry for the volume is checked")
      ->each([&o](const std::string&) { o.has_crypttab = true; })
      ->capture_default_str();
  runtime::add_file(to, "--recovery-recipient", o.recovery_recipient,
                    "PEM file with a P-256 public key: the recovery key is sealed to it instead "
                    "of being printed; none: print it; default: as before");
  runtime::add_number(to, "--boot-wait-seconds", o.boot_wait_s, 0, 86400,
                      "How long to wait for a node at boot before asking for the passphrase; an "
                      "earlier value stays")
      ->each([&o](const std::string&) { o.has_boot_wait = true; });
  to->add_flag("--from-clevis", o.from_clevis,
               "Get the passphrase from Clevis, and remove its key slots once Custos has opened "
               "the volume")
      ->excludes("--password-file", "--key-file");
  to->add_flag("--replace", o.replaces,
               "Give a bound volume a new key and a new recovery key, and end the current ones");
  runtime::add_yes_flag(to, o.yes);
}

void add_unbind_options(CLI::App* to, unbind_options& o) {
  runtime::add_file(to, "device", o.device,
                    "The LUKS2 volume, such as /dev/vda2; or UUID=..., even if its disk is gone")
      ->required();
  add_passphrase_options(to, o.password_file, o.key_file,
                         "ask, if no tested passphrase would remain");
  runtime::add_yes_flag(to, o.yes);
}

void add_restore_options(CLI::App* to, restore_options& o) {
  add_device(to, o.device);
  runtime::add_file(to, "--ciphertext", o.ciphertext,
                    "File that `custos key recover` has written, with FILE.context next to it")
      ->required();
}

result<int> bind_volume_or_dataset(const host::agent_address& agent, const folders& in,
                                   const bind_options& o) {
  if (datasets::is_dataset(in, o.device))
    return datasets::bind(agent, in, o);
  auto done = volumes::bind(agent, o);
  if (!done && zfs::may_name_dataset(o.device))
    done.failure().message += ". `zfs list` shows no dataset of that name either";
  return done;
}

void add_data_volume_commands(const command_adder& add, const host::agent_address& agent,
                              const runtime::host_options& host) {
  const auto a = std::make_shared<arguments>();
  a->in = volumes::data_folders();
  a->to_bind.provider = "disk";

  auto* c = add("bind",
                "Open a LUKS2 data volume or a ZFS dataset while this host is attested. A volume "
                "gets a key slot and a recovery key; a dataset's only key is replaced. A working "
                "binding stays as it is",
                [a, &agent] { return bind_volume_or_dataset(agent, a->in, a->to_bind); });
  add_bind_options(c, a->to_bind);
  allow_dataset(c);
  c->add_flag(
       "--moved", a->to_bind.is_moved,
       "The volume comes from another host: open it with the key from `custos host give-keys`")
      ->excludes("--password-file", "--key-file", "--from-clevis");

  c = add("unbind",
          "Remove the key slot of a data volume; passphrases and the recovery key are kept. A ZFS "
          "dataset gets a new passphrase, from the terminal or --password-file",
          [a, &agent] {
            return datasets::is_dataset(a->in, a->to_unbind.device)
                       ? datasets::unbind(agent, a->in, a->to_unbind)
                       : unbind(agent, a->in, a->to_unbind);
          });
  add_unbind_options(c, a->to_unbind);
  allow_dataset(c);

  c = add("restore-volume",
          "Put a lost token back into the header of a data volume, or into a ZFS dataset",
          [a, &agent] {
            return datasets::is_dataset(a->in, a->to_restore.device)
                       ? datasets::restore(agent, a->in, a->to_restore)
                       : restore_token(agent, a->in, a->to_restore);
          });
  add_restore_options(c, a->to_restore);
  allow_dataset(c);

  add("refresh-volumes",
      "Re-encrypt the keys of data volumes and ZFS datasets under the current primary keys, and "
      "replace sealed recovery keys that were shown",
      [a, &agent, &host] {
        check_request request;
        request.agent = agent;
        request.in = a->in;
        const auto complain = [](const error& e) { return runtime::complain(e); };
        auto code = refresh_volumes(request, complain);
        const auto of_datasets = datasets::refresh(agent, a->in, complain);
        if (const int other = of_datasets ? *of_datasets : complain(of_datasets.failure());
            code && *code == runtime::exit_ok)
          code = other;
        report_volume_keys(agent, a->in);
        // The timer for root disks ends with their binding, so this one repeats their keys too.
        for (const auto& in : {a->in, folders()})
          if (const auto repeated = repeat_given_up_keys(agent, in); !repeated)
            say("warning: " + repeated.failure().field + ": " + repeated.failure().message);
        if (const auto checked = check_without_root(agent, host); !checked)
          say("warning: the next boot cannot be checked: " + checked.failure().message);
        return code;
      });

  c = add("unlock-volume",
          "For the cryptsetup plug-in: verify the header whose metadata is on standard input, and "
          "print its key",
          [a, &agent] { return volumes::unlock(agent, a->device, a->token); });
  runtime::add_file(c, "--device", a->device, "The LUKS2 volume")->required();
  c->add_option("--token-id", a->token, "Number of the token in its header")->required();
}

} // namespace

void add_folders(CLI::App* to, folders& in) {
  add_settings_folder(to, in);
  add_run_folder(to, in);
  add_volumes_folder(to, in);
}

void add_commands(const command_adder& add, host::agent_address& agent,
                  const runtime::host_options& host) {
  const auto a = std::make_shared<arguments>();
  const auto with_keys = [&add](const char* name, const char* description, auto what) {
    return add(name, description, [what] {
      host::prepare_for_keys();
      return what();
    });
  };

  add_data_volume_commands(with_keys, agent, host);
  add_guest_commands(with_keys, agent);

  const auto then_check = [a, &agent, &host](result<int> code) {
    if (code)
      check_after_binding(agent, a->in, host);
    return code;
  };

  auto* c = with_keys("bind-root",
                      "Let the initramfs open a LUKS2 volume after attestation: adds a key slot "
                      "and a recovery key, and tests both. A working binding stays as it is",
                      [a, &agent, then_check] {
                        return then_check(a->to_bind.from_clevis
                                              ? take_over_root(agent, a->in, a->to_bind)
                                              : bind(agent, a->in, a->to_bind));
                      });
  add_bind_options(c, a->to_bind);
  c->add_option("--kept-key-wait-seconds", a->to_bind.kept_key_wait_s,
                "How long to wait for a silent node before using a key that is kept in the TPM; "
                "default: as before, or 30")
      ->check(CLI::Range(0U, 86400U));
  add_folders(c, a->in);

  c = with_keys(
      "unbind-root",
      "Remove the key slot that bind-root added; passphrases and the recovery key are kept",
      [a, &agent, then_check] { return then_check(unbind(agent, a->in, a->to_unbind)); });
  add_unbind_options(c, a->to_unbind);
  add_settings_folder(c, a->in);
  add_volumes_folder(c, a->in);

  c = with_keys("restore-root", "Put a lost token back into the header of a bound volume",
                [a, &agent] { return restore_token(agent, a->in, a->to_restore); });
  add_restore_options(c, a->to_restore);
  c->add_option("--key-slot", a->to_restore.key_slot,
                "Key slot that holds the key; default: search for it")
      ->check(CLI::Range(0, 31));
  add_settings_folder(c, a->in);

  c = with_keys(
      "show-recovery-key",
      "Print a recovery key that is sealed in the header of its volume. If the volume is "
      "still bound and its header has room, this is audited and the key is replaced later",
      [a] {
        const auto in = volumes::data_folders();
        return datasets::is_dataset(in, a->device)
                   ? datasets::show_recovery_key(in, a->device, a->recipient_key)
                   : show_recovery_key(a->device, a->recipient_key);
      });
  add_device(c, a->device);
  allow_dataset(c);
  runtime::add_file(c, "--recipient-key", a->recipient_key,
                    "PEM file with the private key of --recovery-recipient")
      ->required();

  add_check_commands(add, agent, host);

  c = add("prepare-initramfs",
          "For the hooks that make an initramfs: record the layouts of bound volumes, and print "
          "which of / and /usr cannot be checked at boot",
          [a] { return prepare_initramfs(a->in, a->root_dir); });
  add_folders(c, a->in);
  add_root_folder(c, a->root_dir);

  c = with_keys("unlock-root", "For the initramfs: attest, and get the keys of bound volumes",
                [a, &host] { return unlock(boot_environment_of(host), a->in); });
  add_folders(c, a->in);

  c = add(
      "check-root",
      "For the initramfs: exit code 77 unless / and /usr are on volumes that it has verified", [a] {
        return a->device.empty() ? check_root(a->in, a->root_dir) : check_device(a->in, a->device);
      });
  add_settings_folder(c, a->in);
  add_run_folder(c, a->in);
  add_root_folder(c, a->root_dir);
  runtime::add_file(c, "--device", a->device, "Check this block device instead")
      ->excludes("--root-dir");

  c = add(
      "await-approval",
      "For the initramfs: keep attesting beside the prompt; exit code 0 once the boot is approved",
      [a, &host] { return await_approval(boot_environment_of(host), a->in); });
  add_folders(c, a->in);

  add("leave-initramfs",
      "For the initramfs: record its end in the TPM, after which its keys are refused",
      [&host] { return leave_initramfs(boot_environment_of(host)); });
}

} // namespace custos::root

// `custos-host bind` and `unbind` for a dataset.

#include "actors/disks/datasets/commands.hpp"
#include "actors/disks/datasets/dataset_tree.hpp"
#include "actors/disks/datasets/wrapping_key.hpp"
#include "actors/disks/root/bind/bind_plan.hpp"
#include "actors/disks/root/bind/passphrase.hpp"
#include "actors/disks/root/bind/recovery_key.hpp"
#include "actors/disks/root/bind/volume_key.hpp"
#include "adapters/files/files.hpp"
#include "adapters/process/consent.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/process/password_input.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/zfs/datasets.hpp"
#include "messages/protocol/rekey/service_rekey.hpp"

#include <algorithm>

namespace custos::datasets {

namespace {

constexpr std::size_t mount_table_bytes_max = 64U << 20U;
constexpr std::size_t zfs_passphrase_bytes_min = 8, zfs_passphrase_bytes_max = 512;

/// Returns the dataset's entry, which has another name if the dataset was renamed.
const known_dataset* entry_with_guid(const dataset_list& all, const std::string& guid) {
  const auto found = std::ranges::find(all.datasets, guid, &known_dataset::guid);
  return found == all.datasets.end() ? nullptr : &*found;
}

result<zfs::dataset> check_bindable_dataset(const root::bind_options& o) {
  if (o.from_clevis || o.has_boot_wait || o.has_crypttab)
    return runtime::usage_error(o.from_clevis     ? "--from-clevis"
                                : o.has_boot_wait ? "--boot-wait-seconds"
                                                  : "--crypttab",
                                "it applies only to LUKS volumes. Leave it out");
  CUSTOS_TRY(const auto tree, zfs::list_tree(o.device));
  CUSTOS_CHECK(check_encryption_root(tree.front()));
  CUSTOS_CHECK(check_descendants(tree));
  CUSTOS_TRY(const auto mounts, files::read_text_file("/proc/self/mounts", mount_table_bytes_max));
  CUSTOS_CHECK(check_not_needed_by_agent(o.device, mounts));
  return tree.front();
}

/// Returns the entry that the binding will have. An earlier one supplies what no option sets.
result<known_dataset> entry_to_bind(const dataset_list& all, const zfs::dataset& top,
                                    const root::bind_options& o) {
  const auto* const earlier = entry_with_guid(all, top.guid);
  auto out = earlier != nullptr ? *earlier : known_dataset{top.name, top.guid, o.provider};
  out.name = top.name;
  if (o.has_provider)
    out.provider = o.provider;
  if (o.recovery_recipient == "none") {
    out.recipient.clear();
  } else if (!o.recovery_recipient.empty()) {
    CUSTOS_TRY(const auto recipient, root::read_recipient(o.recovery_recipient));
    out.recipient = recipient.public_pem();
  }
  return out;
}

/// Returns the dataset's current key, or an empty one if it is loaded and unknown. A passphrase
/// that was given must be right.
result<crypto::secret_bytes> find_current_key(const zfs::dataset& top,
                                              const result<working_key>& working,
                                              const root::bind_options& o) {
  const bool is_given = !o.password_file.empty() || !o.key_file.empty();
  if (!is_given && working)
    return working->passphrase.clone();
  if (!is_given && top.is_key_loaded)
    return crypto::secret_bytes();
  if (!is_given && o.is_moved)
    return working.failure();
  CUSTOS_TRY(auto key, root::read_passphrase(o.password_file, o.key_file, top.name));
  CUSTOS_CHECK(zfs::test_key(top.name, key));
  return key;
}

/// Fails with root::needs_replace() unless the working key is the binding that the options ask for.
result<void> check_key_can_stay(const host::agent_address& agent, const known_dataset& known,
                                const working_key& working, const root::bind_options& o) {
  const auto refuse = [&known](const std::string& why) {
    return root::needs_replace(known.name + " needs a new key, because " + why +
                               ". In ZFS, its current key is also its recovery key");
  };
  if (working.stored.provider != known.provider)
    return refuse("it is bound to the provider " + working.stored.provider);
  if (!is_key_of(known, working.stored))
    return refuse("it is a copy of another dataset");
  if (!known.fingerprints.empty() &&
      !std::ranges::contains(known.fingerprints, fingerprint_of_key(working.passphrase)))
    return refuse("its key is not the one that this host has bound");
  if (o.is_moved) {
    CUSTOS_TRY(const bool is_foreign,
               root::is_key_of_another_host(agent, working.stored.item.ciphertext));
    if (is_foreign)
      return refuse("its key belongs to another host");
  }
  crypto::key recipient;
  if (!known.recipient.empty()) {
    CUSTOS_TRY(recipient, crypto::public_key_from_pem(as_bytes(known.recipient)));
  }
  return root::check_recovery_form(o, working.stored.sealed, recipient);
}

/// Keeps the working key, and brings the host's list up to date with it.
result<int> keep_dataset_key(const host::agent_address& agent, const root::folders& in,
                             const zfs::dataset& top, known_dataset known, const dataset_keys& keys,
                             const working_key& working, const root::host_identity& identity) {
  CUSTOS_TRY(const auto all, load_datasets(in));
  known.fingerprints = {fingerprint_of_key(working.passphrase)};
  if (const auto* const listed = all.find(top.name);
      listed == nullptr || *listed != known || all.host != identity.host)
    CUSTOS_CHECK(remember(in, known, identity.host));
  CUSTOS_CHECK(keep_only(agent, in, known, keys, working));
  if (!top.asks_for_key)
    CUSTOS_CHECK(zfs::set_property(top.name, "keylocation", "prompt"));
  root::say(top.name + " is already bound to the provider " + known.provider +
            ", and keeps its key, which is also its recovery key. For a new one, add --replace");
  if (working.stored.rekey < protocol::rekey_number_of(identity.services))
    root::say("warning: that key is from before the rekey");
  root::report_volume_keys(agent, in);
  return runtime::exit_ok;
}

/// Warns if a passphrase is wrong. A script may name the one that its first run has replaced.
result<void> try_unneeded_passphrase(const root::bind_options& o) {
  if (o.password_file.empty() && o.key_file.empty())
    return {};
  CUSTOS_TRY(const auto key, root::read_passphrase(o.password_file, o.key_file, o.device));
  if (!zfs::test_key(o.device, key))
    root::say("warning: " + o.device + " does not take this passphrase, but none is needed");
  return {};
}

result<crypto::secret_bytes> read_new_passphrase(const root::unbind_options& o) {
  if (!o.key_file.empty())
    return runtime::usage_error("--key-file",
                                "a dataset needs a new passphrase. Give it with --password-file");
  CUSTOS_CHECK(runtime::require_consent(
      o.yes, "ZFS has only one key, so a new passphrase will replace the key from Custos and the "
             "recovery key of " +
                 o.device));
  CUSTOS_TRY(auto passphrase, runtime::read_password(o.password_file, o.device, true));
  const auto text = as_text(passphrase.reveal_secret());
  if (text.size() < zfs_passphrase_bytes_min || text.size() > zfs_passphrase_bytes_max ||
      text.find('\0') != std::string_view::npos)
    return make_error(errc::invalid_argument, "the new passphrase has " +
                                                  std::to_string(text.size()) +
                                                  " bytes. Choose a text of 8 to 512 bytes");
  return passphrase;
}

/// Makes the passphrase the dataset's key, unless an interrupted command has done that.
result<void> switch_to_passphrase(const host::agent_address& agent, const zfs::dataset& top,
                                  const dataset_keys& keys, const known_dataset& known,
                                  const crypto::secret_bytes& passphrase) {
  if (std::ranges::count(known.fingerprints, fingerprint_of_key(passphrase)) != 0)
    return make_error(errc::forbidden, "this is the recovery key of " + top.name +
                                           ", which Custos has, too. Choose a new passphrase");
  if (zfs::test_key(top.name, passphrase))
    return {};
  if (!top.is_key_loaded) {
    auto working = find_working_key(agent, top.name, keys, nullptr);
    if (!working) {
      working.failure().message += ". Or run `zfs load-key " + text::shell_operand(top.name) +
                                   "` with the recovery key first";
      return working.failure();
    }
    CUSTOS_CHECK(zfs::load_key(top.name, working->passphrase));
  }
  CUSTOS_CHECK(zfs::change_key(top.name, passphrase));
  return zfs::test_key(top.name, passphrase);
}

result<int> forget_missing(const host::agent_address& agent, const root::folders& in,
                           const root::unbind_options& o, const std::string& why) {
  const auto& name = o.device;
  CUSTOS_CHECK(runtime::require_consent(
      o.yes, "this host will no longer open the dataset that was bound as " + name +
                 ", even if it comes back"));
  CUSTOS_CHECK(forget(in, name));
  root::say(why);
  root::say(name + " is no longer bound, and no dataset was changed. If the bound one comes back, "
                   "run this command again to replace its key");
  root::report_volume_keys(agent, in);
  return runtime::exit_ok;
}

} // namespace

bool is_dataset(const root::folders& in, const std::string& operand) {
  if (!zfs::may_name_dataset(operand))
    return false;
  const auto all = load_datasets(in);
  if (all && all->find(operand) != nullptr)
    return true;
  const auto tree = zfs::list_tree(operand);
  return tree || tree.failure().code != errc::not_found;
}

result<int> bind(const host::agent_address& agent, const root::folders& in,
                 const root::bind_options& o) {
  CUSTOS_TRY(const auto lock, lock_datasets(in));
  CUSTOS_TRY(const auto top, check_bindable_dataset(o));
  CUSTOS_TRY(const auto all, load_datasets(in));
  CUSTOS_TRY(auto known, entry_to_bind(all, top, o));
  CUSTOS_TRY(auto keys, stored_keys(top.name));
  CUSTOS_TRY(const auto identity, root::ask_identity(agent));
  const auto working = find_working_key(agent, top.name, keys, nullptr);
  if (working && o.is_moved && !o.has_provider)
    known.provider = working->stored.provider;
  const auto* const namesake = all.find(top.name);
  const auto displaces =
      namesake != nullptr && namesake->guid != top.guid
          ? "the dataset that was bound as " + top.name + " before will no longer be opened at boot"
          : "";
  if (working && !o.replaces) {
    CUSTOS_CHECK(check_key_can_stay(agent, known, *working, o));
    CUSTOS_CHECK(try_unneeded_passphrase(o));
    if (!displaces.empty())
      CUSTOS_CHECK(runtime::require_consent(o.yes, displaces));
    return keep_dataset_key(agent, in, top, std::move(known), keys, *working, identity);
  }
  if (!working && !keys.empty())
    CUSTOS_CHECK(root::check_key_was_judged(agent, top.name, working.failure()));
  CUSTOS_TRY(const auto current, find_current_key(top, working, o));
  const bool ends_recovery_key = current.empty() ? !keys.empty() || !known.fingerprints.empty()
                                                 : looks_like_recovery_key(current);
  if (ends_recovery_key && !o.replaces)
    return root::needs_replace(top.name + " has no working key from Custos, and its only key may "
                                          "be a recovery key");
  const std::string former = ends_recovery_key ? "recovery key" : "passphrase or key file";
  CUSTOS_CHECK(runtime::require_consent(
      o.yes, "ZFS has only one key, so the current " + former + " will no longer open " + top.name +
                 (displaces.empty() ? "" : ", and " + displaces)));
  if (!top.is_key_loaded)
    CUSTOS_CHECK(zfs::load_key(top.name, current));
  if (working && keys.size() > 1) {
    CUSTOS_CHECK(keep_only(agent, in, known, keys, *working));
    keys = {working->stored};
  }
  if (known.recipient.empty() && !keys.empty() && !keys.front().sealed.empty())
    root::say("warning: the recovery key was sealed to a recipient, but the new one is only "
              "printed");
  CUSTOS_CHECK(replace_key(agent, in, known, keys));
  if (!displaces.empty())
    root::say("warning: the dataset that had this name before is no longer opened at boot. Bind it "
              "under its new name, or remove its key with `custos key forget`");
  root::say(top.name + " is bound to the provider " + known.provider +
            ", and its key was tested. The former " + former + " no longer opens it");
  root::report_volume_keys(agent, in);
  return runtime::exit_ok;
}

result<int> unbind(const host::agent_address& agent, const root::folders& in,
                   const root::unbind_options& o) {
  CUSTOS_TRY(const auto lock, lock_datasets(in));
  CUSTOS_TRY(const auto all, load_datasets(in));
  const auto tree = zfs::list_tree(o.device);
  if (const auto* const listed = all.find(o.device); listed != nullptr) {
    if (!tree && tree.failure().code == errc::not_found)
      return forget_missing(agent, in, o, tree.failure().message);
    if (tree && !check_identity(tree->front(), *listed))
      return forget_missing(agent, in, o, o.device + " is not the dataset that was bound");
  }
  CUSTOS_CHECK(tree);
  const auto& top = tree->front();
  CUSTOS_TRY(const auto keys, stored_keys(top.name));
  const auto* const entry = entry_with_guid(all, top.guid);
  if (entry == nullptr && keys.empty()) {
    root::say(top.name + " is not bound, and keeps its key");
    return runtime::exit_ok;
  }
  CUSTOS_CHECK(check_encryption_root(top));
  const auto known = entry != nullptr ? *entry : known_dataset{top.name, top.guid};
  CUSTOS_TRY(const auto passphrase, read_new_passphrase(o));
  CUSTOS_CHECK(switch_to_passphrase(agent, top, keys, known, passphrase));
  CUSTOS_CHECK(forget(in, known.name));
  give_up_keys(agent, in, known, keys);
  CUSTOS_CHECK(store_keys(top.name, {}));
  root::say(top.name + " is no longer bound. The new passphrase was tested, and only it opens the "
                       "dataset. After a boot, enter it in `zfs load-key`");
  root::report_volume_keys(agent, in);
  return runtime::exit_ok;
}

} // namespace custos::datasets

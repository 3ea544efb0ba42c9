#pragma once
// The commands of custos-host for volumes that the initramfs opens (docs/hosts/root-disks.md). Each
// gives an exit code, or says what went wrong. Thread rule: one thread, blocking.

#include "actors/host/client/agent_client.hpp"
#include "actors/host/keys/volume_kind.hpp"

#include <functional>
#include <optional>
#include <string>

namespace custos::root {

struct boot_environment;

struct folders {
  /// With initramfs.json, which goes into the initramfs.
  std::string settings = "/etc/custos/root";
  /// In memory, and passed on from the initramfs to the system: keys/UUID, UUID.lease,
  /// headers/UUID and headers/UUID.slot. The scripts add opened/NAME with the UUID of each mapping.
  std::string run = "/run/custos-root";
  /// Has each volume under its UUID.
  std::string volumes = "/dev/disk/by-uuid";
  /// Data volumes share the code for headers, but have their own settings, in volumes.json.
  host::volume_kind kind = host::volume_kind::root;

  [[nodiscard]] bool is_root() const { return kind == host::volume_kind::root; }
};

struct bind_options {
  std::string device;
  std::string provider = "root";
  std::string password_file; ///< as read_password() takes it
  std::string key_file;      ///< used whole, instead of a password; "-" is standard input
  std::string crypttab = "/etc/crypttab";
  std::string
      recovery_recipient; ///< file with a public key; "none": print the key; empty: as before
  unsigned boot_wait_s = 300;
  std::optional<unsigned> kept_key_wait_s = {};
  /// These options were given.
  bool has_provider = false, has_boot_wait = false, has_crypttab = false;
  bool from_clevis = false; ///< Clevis supplies the passphrase, and then loses its key slots.
  bool is_moved = false;    ///< The key of another host, which was handed over, is the passphrase.
  bool replaces = false;    ///< The volume gets a new key and a new recovery key.
  bool yes = false;
};
using passphrase_source = std::function<result<crypto::secret_bytes>()>;
/// Makes what the volume lacks of the binding that the options describe, which may be nothing. It
/// ends a recovery key only with `replaces`. A passphrase comes from `source`, if that is set.
result<int> bind(const host::agent_address& agent, const folders& in, const bind_options& given,
                 const passphrase_source& source = {});

/// Binds a root volume with the passphrase from Clevis. Removes the slots of Clevis only if Custos
/// has opened the volume in this boot.
result<int> take_over_root(const host::agent_address& agent, const folders& in,
                           const bind_options& o);

struct unbind_options {
  std::string device;        ///< a path, a UUID, or UUID= and a UUID
  std::string password_file; ///< as in bind_options
  std::string key_file;      ///< as in bind_options
  bool yes = false;
};
/// Removes the volume from the settings and, if it can be read, the binding from its header.
result<int> unbind(const host::agent_address& agent, const folders& in, const unbind_options& o);

struct restore_options {
  std::string device;
  std::string ciphertext; ///< The file that `custos key recover` has written.
  int key_slot = -1;      ///< If it is negative, the slot is searched for.
};
/// Writes the token of a volume that has lost it. It changes no key slot, and fails if the volume
/// has a token with another key.
result<int> restore_token(const host::agent_address& agent, const folders& in,
                          const restore_options& o);

/// Prints it, after the header has taken note. `key_file` has the recipient's private key.
result<int> show_recovery_key(const std::string& device, const std::string& key_file);

/// Runs when an initramfs is made. Records the layouts that the settings lack, and prints the
/// boot plan (boot_plan.hpp) of the system below `root_dir`.
result<int> prepare_initramfs(const folders& in, const std::string& root_dir);

/// In the initramfs: attests, and leaves the key of each bound volume in `run`/keys, and the
/// verified header to open it with in `run`/headers. A missing volume that the system can start
/// without gets a file in `run`/missing instead.
result<int> unlock(const boot_environment& host, const folders& in);
/// Runs in the initramfs. Returns exit_denied unless / and /usr below `root_dir` are entirely on
/// the mappings in `run`/opened. It skips the mounts that are listed in
/// `settings`/unchecked-mounts.
result<int> check_root(const folders& in, const std::string& root_dir);
/// Runs in the initramfs. Returns exit_denied unless the block device is entirely on the mappings
/// in `run`/opened.
result<int> check_device(const folders& in, const std::string& device);
/// Tells the TPM that the initramfs is over. Nothing undoes that but a reboot.
result<int> leave_initramfs(const boot_environment& host);

/// Runs beside the prompt of an initramfs whose boot was refused. Returns exit_ok once the nodes
/// accept the boot, so that a restart gets the keys. Returns exit_not_yet as soon as a bound volume
/// is open, or `run`/refused is gone.
result<int> await_approval(const boot_environment& host, const folders& in);

} // namespace custos::root

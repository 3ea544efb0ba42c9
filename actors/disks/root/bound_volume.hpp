#pragma once
// A volume that is bound, the list of them all, and what their commands share.

#include "actors/disks/root/commands.hpp"
#include "actors/host/keys/root_token.hpp"
#include "adapters/files/descriptor.hpp"
#include "adapters/luks/volume.hpp"

#include <map>
#include <memory>

namespace custos::root {

struct known_volume {
  /// Of the key of its data. A volume that somebody put in its place, with its UUID, has another.
  bytes fingerprint;
  std::string recipient; ///< PEM, that its recovery key is sealed to; empty: none
  /// The data segment, as in luks::data_layout. It is empty if it has not been recorded yet; then
  /// only a standard layout is accepted.
  std::string layout;
  std::string provider = {}; ///< This is empty if an earlier release has bound the volume.

  friend bool operator==(const known_volume&, const known_volume&) = default;
};
bytes fingerprint_of(const crypto::secret_bytes& volume_key);

/// initramfs.json. It is measured with the initramfs, so it has what must be trusted, and what
/// seldom changes.
struct boot_settings {
  static constexpr unsigned kept_key_wait_s_default = 30;

  std::string host;
  host_services trusted;                              ///< for their certificates
  std::map<std::string, known_volume> volumes;        ///< by UUID
  unsigned wait_s = 0;                                ///< for a node
  unsigned kept_key_wait_s = kept_key_wait_s_default; ///< For a silent one, if a key is kept.
};
/// Parses the text of initramfs.json. Fails with the errors of adapters/json.
result<boot_settings> read_settings(std::string_view document);
/// No file: no volumes.
result<boot_settings> load_settings(const folders& in);
/// No volumes: no file.
result<void> save_settings(const folders& in, const boot_settings& settings);

/// Other commands that change settings or headers wait until this is destroyed.
using settings_lock = files::descriptor;
/// Waits for the lock. Take it once, before load_settings(). If the folder of the settings does not
/// exist, there is nothing to lock, and the result is empty.
result<settings_lock> lock_settings(const folders& in);

struct bound_volume {
  luks::volume volume;
  host::root_token token;
};
/// Returns nullopt if the volume is not bound. Fails if its token cannot be read.
result<std::optional<host::root_token>> read_token(const luks::volume& volume);
/// Returns the name of the command that binds this kind of volume. "un" before it gives the
/// opposite.
std::string bind_command(host::volume_kind kind);
/// Fails if the volume is bound as the other kind. Both kinds use the same record of key slots.
result<void> check_kind(const luks::volume& volume, host::volume_kind kind);
/// errc::not_found where the volume is not bound; errors of luks::volume::open.
result<bound_volume> open_bound(const std::string& device,
                                host::volume_kind advised = host::volume_kind::root);
/// Writes the header if the token differs from the one in it. If the header is too full, the
/// quick digest is left out, the certificate of the attestation key is shortened, then a new kept
/// key is left out, and then the certificate.
result<void> save(bound_volume& v);

/// What the running agent says of its host.
struct host_identity {
  std::string host;
  host_services services;
  bytes attestation_key;
  bytes ak_certificate;
  host::node_addresses addresses = {};
  std::string eras = {};
};
result<host_identity> ask_identity(const host::agent_address& agent);
void take_identity(host::root_token& token, const host_identity& identity);
/// The volume's key, through the running agent. With `keep`, the agent may keep the key in the TPM,
/// or take it from there. Only the initramfs gets a root volume's key; see test_root_key().
result<crypto::secret_bytes> ask_key(const host::agent_address& agent,
                                     const host::root_token& token, bool keep = false);
/// Has a node open a root volume's ciphertext without releasing the key. Fails if it cannot.
result<void> test_root_key(const host::agent_address& agent, const host::root_token& token);
/// Returns true if the agent reports that a node has refused this host.
bool is_host_refused(const host::agent_address& agent);

/// Returns true if the volume's UUID leads to another device that is bound too, because one is a
/// snapshot or a copy of the other. Both share one entry in the settings.
bool has_bound_twin(const folders& in, const luks::volume& volume);

/// Returns one line for each bound volume other than `except` that is absent, with the command that
/// unbinds it.
std::vector<std::string> absent_volumes(const folders& in, const boot_settings& settings,
                                        const std::string& except);

/// Where the initramfs leaves the lease key of a kept key.
std::string lease_file(const folders& in, const std::string& uuid);

/// Prints a line on standard error. Control characters are escaped, because the text may come from
/// a header that anyone with the disk can write.
void say(const std::string& line);

} // namespace custos::root

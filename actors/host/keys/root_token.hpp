#pragma once
// What `custos-host bind-root` keeps in the header of a LUKS2 volume, as a token of the type
// "custos" (LUKS2 On-Disk Format, 3.6). Nothing in it is secret, and nothing is trusted: whoever
// has the disk can write it. It holds what changes with time, so that the initramfs, which is
// measured, need not. Pure.
//
// `custos-host bind` writes a shorter token of another type for a data volume (decision 50).

#include "actors/host/keys/kept_key.hpp"
#include "actors/host/keys/volume_kind.hpp"
#include "messages/host_services.hpp"

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace custos::host {

inline constexpr const char* root_token_type = "custos";
/// The type of the token in which `unbind-root` leaves a sealed recovery key.
inline constexpr const char* recovery_token_type = "custos-recovery";
inline constexpr std::size_t root_certificate_bytes_max = 128U << 10U; ///< it holds the EK's chain
inline constexpr std::size_t root_eras_bytes_max = 8192;

/// libcryptsetup derives the file name of the plug-in from the type of a data volume's token.
constexpr const char* token_type_of(volume_kind kind) {
  return kind == volume_kind::root ? root_token_type : "custos-volume";
}

/// Returns the context that ties a key to the volume with this UUID.
bytes volume_context(volume_kind kind, const std::string& uuid);

struct recovery_slot {
  int slot = 0;
  std::string sealed; ///< the recovery key as a JWE; empty where it was printed instead
  bool shown = false; ///< it has to be replaced
};

/// The addresses of the nodes by their names, for a boot without name servers.
using node_addresses = std::map<std::string, std::vector<std::string>>;
/// Reads the member "addresses", which may be missing.
result<node_addresses> read_node_addresses(json::object& from);

struct root_token {
  int slot = 0; ///< of the key
  std::string provider;
  rewrap_item key; ///< with the events that no node knows of yet
  /// Their addresses and groups are kept, and no certificates: those to trust are in the initramfs.
  host_services services;
  bytes attestation_key; ///< the file ak.tpm, which only the host's TPM can use
  /// DER. Without it the initramfs enrols the key anew, which takes some TPMs minutes.
  bytes ak_certificate;
  recovery_slot recovery;
  std::optional<kept_key> kept;
  /// A data volume's token stores only `slot`, `provider`, `key`, `recovery` and `rekey`.
  volume_kind kind = volume_kind::root;
  std::int64_t rekey = 0; ///< The latest rekey of the cluster when the key was made.
  node_addresses addresses = {};
  bool is_untested =
      false;               ///< The token was restored, and its key has not opened the volume since.
  std::string eras = {};   ///< The proofs that keep a boot from using the servers of an ended era.
  bytes quick_digest = {}; ///< The volume key's digest, as in adapters/luks/quick_digest.hpp.
};

/// Returns the token as JSON. It lists its key slot in `keyslots` only if `has_slot` is true.
std::string token_document(const root_token& t, bool has_slot = true);
/// errc::unsupported: of a later release. Otherwise errors of adapters/json.
result<root_token> read_root_token(std::string_view document, volume_kind kind = volume_kind::root);
/// Reads the token of a data volume that is about to be opened. Fails with errc::forbidden unless
/// its key belongs to this UUID, and libcryptsetup would try that key on the token's own slot only.
result<root_token> read_token_to_open(std::string_view document, const std::string& uuid);

std::string recovery_document(const recovery_slot& recovery);
/// Reads a token of recovery_token_type. Fails with the errors of adapters/json.
result<recovery_slot> read_recovery_token(std::string_view document);

/// The record of the key slots that Custos has made. It is a token of its own, because earlier
/// releases drop the members that they do not know when they rewrite the other one.
struct slot_record {
  std::vector<std::string> own; ///< The salts of these slots.
  std::string passphrase;       ///< The salt of the slot whose passphrase `bind-root` was given.
  /// For each slot that was tested, by its salt: a digest of its key material at that time.
  std::map<std::string, std::string> tested;
  /// While this is true, the slots in the token's `keyslots` are being added, and their keys have
  /// not left the process that adds them.
  bool adding = false;
};

/// Returns the record as JSON, with `assigned` in its `keyslots`.
std::string slot_record_document(const slot_record& record, std::optional<int> assigned);
/// Fails with the errors of adapters/json.
result<slot_record> read_slot_record(std::string_view document);

/// Each service gets the certificates of the trusted ones of its group; a service of a group that
/// is not among them is left out.
host_services anchored_in(const host_services& trusted, host_services services);

/// 256 random bits as systemd-cryptenroll(1) spells recovery keys: eight groups of eight letters
/// that are in the same place on most keyboards.
crypto::secret_bytes make_recovery_key();

} // namespace custos::host

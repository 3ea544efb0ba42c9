#pragma once
// Removes the bindings of Clevis. A token does not prove that a key slot still belongs to Clevis,
// because `luksChangeKey` can put a person's passphrase there. The proof is that Clevis's own key
// opens it.

#include "actors/disks/root/commands.hpp"
#include "adapters/luks/volume.hpp"

#include <map>

namespace custos::volumes {

inline constexpr const char* clevis_token_type = "clevis";

/// Maps the number of a key slot to its passphrase.
using clevis_keys = std::map<int, crypto::secret_bytes>;

/// Calls root::bind() with a passphrase from Clevis. Returns all passphrases that `clevis luks
/// pass` recovers and that open their slots. If the caller `removes` those, it first requires
/// consent.
result<clevis_keys> bind_with_clevis(const host::agent_address& agent, const root::folders& in,
                                     const root::bind_options& o, const luks::volume& volume,
                                     bool removes);

/// Removes the slots that `keys` open, and their tokens. The caller must have tested another way
/// into the volume. Returns exit_failure if a token of Clevis still lists a slot afterwards.
result<int> remove_clevis(luks::volume& volume, const clevis_keys& keys);

} // namespace custos::volumes

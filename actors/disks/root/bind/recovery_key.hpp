#pragma once
// Recovery keys that are sealed to an offline public key, in the header of their volume.

#include "actors/disks/root/bound_volume.hpp"
#include "adapters/crypto/crypto.hpp"

namespace custos::root {

/// A PEM file with a public key on P-256. Errors name the file.
result<crypto::key> read_recipient(const std::string& file);

/// The members of `slot` that hold the key for that recipient.
result<void> seal_recovery_key(host::recovery_slot& slot, const crypto::key& recipient,
                               const crypto::secret_bytes& recovery_key);

/// Returns whether a sealed recovery key names this recipient. It is false if it cannot be read.
bool is_sealed_to(const std::string& sealed, const crypto::key& recipient);

/// Replaces the recovery key if it was shown. That key opens the volume until the new one is
/// stored. `key` is the one from Custos. Changes to `v` that were not saved are discarded. The
/// recipient is that of the settings: whoever has the disk could name their own in its header.
result<void> replace_recovery_key(bound_volume& v, const crypto::secret_bytes& key,
                                  const std::string& recipient_pem);

/// Finishes a replacement that was interrupted: if the current recovery key is sealed, the slots
/// that it has replaced are removed. It needs no key, and usually writes nothing.
result<void> remove_replaced_slots(bound_volume& v);

/// Runs at a boot at which a node has released `key`. It records the slot that this key opens as
/// Custos's own, and replaces a recovery key that was shown. A failure leaves the volume usable.
result<void> maintain_slots(bound_volume& v, const crypto::secret_bytes& key,
                            const std::string& recipient_pem);

/// A line on standard output.
result<void> print_recovery_key(const crypto::secret_bytes& recovery_key);

} // namespace custos::root

#pragma once
// Recovery keys that are sealed to an offline public key, in the header of their volume.

#include "adapters/crypto/crypto.hpp"
#include "runtime/root/bound_volume.hpp"

namespace custos::root {

/// A PEM file with a public key on P-256. Errors name the file.
result<crypto::key> read_recipient(const std::string& file);

/// The members of `slot` that hold the key for that recipient.
result<void> seal_recovery_key(host::recovery_slot& slot, const crypto::key& recipient,
                               const crypto::secret_bytes& recovery_key);

/// Of a volume whose recovery key was shown: another takes its place. `key` is the one from Custos.
/// The recipient is that of the settings: whoever has the disk could name their own in its header.
result<void> replace_recovery_key(bound_volume& v, const crypto::secret_bytes& key,
                                  const std::string& recipient_pem);

/// A line on standard output.
result<void> print_recovery_key(const crypto::secret_bytes& recovery_key);

} // namespace custos::root

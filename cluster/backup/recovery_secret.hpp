#pragma once
// The recovery secret of a site: a short text from which the key of its backups is derived. The
// servers keep only the public key (docs/reference/formats.md).

#include "adapters/crypto/crypto.hpp"

namespace custos::backup {

/// Returns 192 random bits as text.
crypto::secret_bytes make_recovery_secret();
/// Returns whether make_recovery_secret() could have made this text.
bool has_form_of_recovery_secret(const crypto::secret_bytes& text);
/// Returns the P-256 key of a secret. Fails only if OpenSSL does.
result<crypto::key> recovery_key_of(const crypto::secret_bytes& secret);

} // namespace custos::backup

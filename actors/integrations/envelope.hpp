#pragma once
// An envelope holds an encrypted value together with the ciphertext of the key that opens it, so
// the host needs no state. docs/reference/formats.md describes the layout.

#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

namespace custos::integrations {

/// The parts of an envelope, which point into its bytes. They are untrusted until it has opened.
struct envelope {
  byte_view key_ciphertext;
  byte_view salt;
  byte_view tag;
  byte_view body;
};

/// Encrypts a value. The envelope opens only with the same `purpose`.
result<bytes> seal_envelope(byte_view key_ciphertext, const crypto::secret_bytes& key,
                            byte_view purpose, byte_view value);
/// Splits an envelope into its parts. Fails with errc::malformed.
result<envelope> parse_envelope(byte_view sealed);
/// Returns the value. Fails with errc::invalid_argument if any part or the purpose differs.
result<crypto::secret_bytes> open_envelope(const envelope& parts, const crypto::secret_bytes& key,
                                           byte_view purpose);

} // namespace custos::integrations
